/** What `dkvctl status` finds among the runs and schedules of an application. */
import { Phrases } from "@dkv/protocol/internal"
import { Counts, RunHolds, ScheduleQueries, type Store, type Views } from "@dkv/runtime/internal/admin"
import { Effect } from "effect"
import * as Text from "../terminal/Text.ts"

export interface Finding {
  readonly kind: "RunsStuck" | "InboxesStuck" | "RunsHeld" | "ScheduleLate"
  readonly severity: "note" | "warning"
  readonly members: ReadonlyArray<string>
  readonly message: string
  readonly advice: string
}

/** A hold that is forgotten stops the application, so it fails `status --check`. */
export const ofHolds = (store: Store) => Effect.map(RunHolds.list(store), (holds) => holds.map(findingOf))

const findingOf = ({ isRestore, name, sinceMillis }: Views.Hold): Finding => {
  const held = name === undefined ? "All runs and timers" : `The runs of ${name}`
  const since = `${isRestore ? "the restore at " : ""}${new Date(sinceMillis).toISOString()}`
  const release = `dkvctl workflows release ${name ?? "--all"}`
  return {
    kind: "RunsHeld",
    severity: "warning",
    members: [],
    message: Text.oneLine(Text.encode(`${held} are held since ${since}.`)),
    advice: Text.oneLine(
      Text.encode(isRestore ? `Send the lost events again, and then run ${release}.` : `To go on, run ${release}.`)
    )
  }
}

/** A late schedule loses work as time passes, so it fails `status --check`. */
export const ofSchedules = (store: Store) =>
  Effect.map(ScheduleQueries.late(store), (all) =>
    all.map(({ name, reason }): Finding => ({
      kind: "ScheduleLate",
      severity: "warning",
      members: [],
      message: `The schedule ${name} is late.`,
      advice: Text.oneLine(Text.encode(reason))
    })))

/** It is only a note. A deploy may wait for `status --check`, and must be able to bring the fix. */
export const of = (store: Store) =>
  Effect.map(Counts.totals(store), (totals) => [...ofRuns(totals), ...ofInboxes(totals)])

const ofInboxes = ({ blocked }: Counts.Totals): Array<Finding> =>
  blocked === 0 ? [] : [{
    kind: "InboxesStuck",
    severity: "note",
    members: [],
    message: `The application has ${blocked} blocked or paused inbox${blocked === 1 ? "" : "es"}.`,
    advice: "See why with dkvctl actors blocked."
  }]

const ofRuns = ({ failingRuns = 0, runs: { blocked, paused } }: Counts.Totals): Array<Finding> => {
  const found = ([
    [failingRuns, "failing", "--failing"],
    [paused, "paused", "--status paused"],
    [blocked, "blocked", "--status blocked"]
  ] as const).filter(([count]) => count > 0)
  if (found.length === 0) return []
  const counts = found.map(([count, word]) => `${count} ${word} run${count === 1 ? "" : "s"}`)
  return [{
    kind: "RunsStuck",
    severity: "note",
    members: [],
    message: `The application has ${Phrases.list(counts)}.`,
    advice: `See why with dkvctl workflows list ${found.map(([, , flag]) => flag).join(", or ")}.`
  }]
}
