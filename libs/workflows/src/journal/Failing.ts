/**
 * A run is _failing_ while a step has failed several times, and is still tried. Its status does not show that. So its head names the
 * step, and a label of the engine lists the run.
 */
import * as Limits from "@dkv/shards/base/Limits"
import type * as Format from "./Format.ts"
import * as Labels from "./Labels.ts"

/** Other runs try no step. A runner of layout 3 leaves the label on them. */
export const statuses: ReadonlyArray<Format.Status> = ["running", "suspended"]

export const of = ({ attempts, exit, kind, name }: Format.Entry): Format.Failing | undefined =>
  exit === undefined && attempts?.series !== undefined && attempts.count >= Limits.failingAttemptsMin
    ? { kind, name, attempts: attempts.count, error: attempts.error! }
    : undefined

export const inHead = (head: Format.Head | undefined, status: Format.Status): Format.Failing | undefined =>
  statuses.includes(status) && head?.labels?.values[Labels.failing] !== undefined ? head.failing : undefined
