/** Applies an action to many runs in short requests, so that it shows its progress and can be stopped. */
import * as Rest from "../../../api/Rest.ts"
import type { Answer } from "../../../api/Types.ts"
import * as Limits from "../../../Limits.ts"
import type { Run } from "./Runs.tsx"

export type Repaired = Answer<"actors", "resumeAll">

export type Filter =
  & Readonly<Record<"prefix" | "name" | "status" | "since" | "until" | "waitsFor", string | undefined>>
  & { readonly label: ReadonlyArray<string>; readonly failing: true | undefined }

/** One pass from the newest run to the oldest. A run keeps its place in that when its status changes, so it gets the action once. */
export async function* ofFilter(verb: string, filter: object, fields: object): AsyncGenerator<Repaired> {
  let after: string | undefined
  do {
    const slice = await Rest.change<Repaired>(
      "POST",
      `actors/workflow/${verb}-all`,
      { ...filter, ...fields, after, limit: Limits.sliceRuns },
      Limits.longRequestMillis
    )
    yield slice
    after = slice.next
  } while (after !== undefined)
}

export async function* ofRuns(
  verb: string,
  prefix: string,
  runs: ReadonlyArray<Run>,
  fields: object
): AsyncGenerator<Repaired> {
  for (const { id, name } of runs) {
    yield Rest.change("POST", `actors/workflow/${verb}`, { prefix, name, id, ...fields }).then(
      (): Repaired => ({ runs: 1, refused: 0 }),
      (error: Rest.RestError): Repaired => {
        if (error.code !== "failed_precondition" && error.code !== "not_found") throw error
        return { runs: 0, refused: 1, reason: error.message }
      }
    )
  }
}
