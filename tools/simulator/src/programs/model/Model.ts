/** Judges the histories of a scenario. It knows the manual, and nothing of the engine. Where the manual is silent, all is allowed. */
import type { Chronicle } from "../execution/History.ts"
import * as Contract from "./Contract.ts"
import * as Deploys from "./Deploys.ts"
import * as Endings from "./Endings.ts"
import * as Events from "./Events.ts"
import { familyOf } from "./Facts.ts"
import * as Labels from "./Labels.ts"
import * as Limits from "./Limits.ts"
import * as Exact from "./Exact.ts"
import * as RepeatedEvents from "./RepeatedEvents.ts"
import * as Results from "./Results.ts"
import type { Breach, Breaches } from "./Rules.ts"
import * as Starts from "./Starts.ts"
import * as Steps from "./Steps.ts"
import * as Stops from "./Stops.ts"
import * as Streams from "./Streams.ts"
import * as Undos from "./Undos.ts"
import * as Cleanups from "./Cleanups.ts"

export interface Finding extends Breach {
  /** The number of the program or the series. Undefined if the whole scenario has broken down. */
  readonly program: number | undefined
}

const parts = [
  Steps,
  Results,
  Events,
  RepeatedEvents,
  Streams,
  Stops,
  Labels,
  Limits,
  Deploys,
  Endings,
  Undos,
  Cleanups,
  Exact,

  Contract
]

/** Returns the first breach of each rule in each program. */
export const check = (chronicle: Chronicle): Array<Finding> => {
  if (chronicle.breakdown !== undefined) return [{ rule: "rest", text: chronicle.breakdown, program: undefined }]
  return [
    ...chronicle.histories.flatMap((history) =>
      findings(
        familyOf(chronicle, history).flatMap((run) => parts.flatMap((part) => [...part.check(run)])),
        history.program.number
      )
    ),
    ...chronicle.series.flatMap((history) => findings(Starts.check(chronicle, history), history.series.number))
  ]
}

const findings = (breaches: Breaches, program: number): Array<Finding> =>
  [...Map.groupBy(breaches, ({ rule }) => rule).values()].map(([first]) => ({ ...first!, program }))
