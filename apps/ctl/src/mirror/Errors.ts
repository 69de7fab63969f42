/** The errors of a mirror. After a `Setback` it tries again from its stored position. A `Failure` ends it. */
import type { ClientError } from "@dkv/client"
import { Schema } from "effect"
import { ExitCode } from "../ExitCode.ts"
import { Failure } from "../Failure.ts"

export class Setback extends Schema.TaggedError<Setback>()("Setback", { message: Schema.String }) {}

/** The changes of etcd do not lead on from the position, so the keys have to be copied again. */
export class Gap extends Schema.TaggedError<Gap>()("Gap", { message: Schema.String }) {}

export type MirrorError = Setback | Failure

export const failed = (message: string): Failure => Failure.of(ExitCode.failed, message)

export const fromDkv = ({ detail, message, reason }: ClientError): MirrorError =>
  ["Unavailable", "Unknown", "Busy"].includes(reason) ||
    ["LeaseNotFound", "LeaseExists", "Compacted"].includes(detail ?? "")
    ? new Setback({ message: `dkv: ${message}` })
    : failed(`dkv: ${message}`)
