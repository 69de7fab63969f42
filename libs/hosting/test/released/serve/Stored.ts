/** What `data.json.br` holds, and the time at which it was written. */
import type { Workflows } from "@dkv/hosting"
import { Duration } from "effect"
import type { Work } from "./Work.ts"

/** The options of `serve` that the stored data depends on. */
export const options = { sharding: { shardsPerGroup: 8 }, handleSignals: false } as const

export const writtenAt: number = Date.UTC(2026, 0, 1)

/** The data directory of `serve`, within the archive. */
export const dataFolder = "data"

/** The file beside it that has the `Observed`. */
export const observedFile = "observed.json"

/** What could be seen from outside at the crash. */
export interface Observed {
  readonly log: ReadonlyArray<Work>
  /** The answers of `app.workflows.show`, by the keys of the runs. */
  readonly runs: Readonly<Record<string, Workflows.Details | undefined>>
  /** Further answers, which the folder of the release defines. */
  readonly more?: object
  /** The work of deploy 3, when the release itself has run it on a copy of the data. The first releases lack it. */
  readonly continued?: ReadonlyArray<Work>
}

/**
 * Sets the wall clock of this thread to `age` after the writing of the data, so that timers and retention do not depend on
 * the date. Returns a function that sets it back.
 */
export const setAge = (age: Duration.Input): () => void => {
  const realNow = Date.now
  const offsetMillis = writtenAt + Duration.toMillis(age) - realNow()
  Date.now = () => realNow() + offsetMillis
  return () => void (Date.now = realNow)
}
