/** Applies an action to many runs in short requests, so that it shows its progress and can be stopped. */
import * as Rest from "../../../api/Rest.ts"
import type { Answer } from "../../../api/Types.ts"
import * as Limits from "../../../Limits.ts"
import type { Run } from "./Runs.tsx"

export type Repaired = Answer<"actors", "resumeAll">

export type Filter =
  & Readonly<Record<"prefix" | "name" | "status" | "since" | "until" | "waitsFor", string | undefined>>
  & { readonly label: ReadonlyArray<string>; readonly failing: true | undefined }

/** Acts on the runs after a position. The same position may be tried again, after an error or a stop. */
export type Slice = (fields: Fields, after: string | undefined) => Promise<Repaired>

export interface Fields {
  readonly idempotencyKey?: string
}

/** One pass from the newest run to the oldest. A run keeps its place in that when its status changes, so it gets the action once. */
export const ofFilter = (verb: string, filter: object): Slice => (fields, after) =>
  Rest.change(
    "POST",
    `actors/workflow/${verb}-all`,
    { ...filter, ...fields, after, limit: Limits.sliceRuns },
    { idempotencyKey: fields.idempotencyKey, millis: Limits.longRequestMillis }
  )

/** One run at a time. The position is the number of runs that are done. */
export const ofRuns = (verb: string, prefix: string, runs: ReadonlyArray<Run>): Slice => (fields, after = "0") => {
  const at = Number(after)
  const { id, name } = runs[at]!
  const next = at + 1 < runs.length ? { next: String(at + 1) } : {}
  const { idempotencyKey } = fields
  return Rest.change("POST", `actors/workflow/${verb}`, { prefix, name, id, ...fields }, { idempotencyKey }).then(
    (): Repaired => ({ runs: 1, refused: 0, ...next }),
    (error: Rest.RestError): Repaired => {
      if (error.code !== "failed_precondition" && error.code !== "not_found") throw error
      return { runs: 0, refused: 1, reason: error.message, ...next }
    }
  )
}

/** A filter for these runs. The times spare the member a search through all others. */
export const filterOf = (runs: ReadonlyArray<Pick<Run, "id" | "startedMillis">>): Rest.Query => {
  const times = runs.map(({ startedMillis }) => startedMillis)
  return { since: dateOf(Math.min(...times)), until: dateOf(Math.max(...times) + 1), ids: runs.map(({ id }) => id) }
}

export const dateOf = (millis: number): string => new Date(millis).toISOString()
