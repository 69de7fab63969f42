/** All stored runs, by their keys. Most groups of the earlier releases are among them, because 7cf7d7e4 stores them in layout 5. */
import { Record } from "effect"
import { effectBasics } from "../../ae2da538/scenarios/EffectBasics.ts"
import { events } from "../../ae2da538/scenarios/Events.ts"
import { outage } from "../../ae2da538/scenarios/Outage.ts"
import { queues } from "../../ae2da538/scenarios/Queues.ts"
import { reports } from "../../ae2da538/scenarios/Reports.ts"
import { values } from "../../ae2da538/scenarios/Values.ts"
import { children } from "../../b9ff28db/scenarios/Children.ts"
import { continued } from "../../b9ff28db/scenarios/Continued.ts"
import { deploys } from "../../b9ff28db/scenarios/Deploys.ts"
import { finished } from "../../b9ff28db/scenarios/Finished.ts"
import { steps } from "../../b9ff28db/scenarios/Steps.ts"
import { undos } from "../../b9ff28db/scenarios/Undos.ts"
import { waits } from "../../b9ff28db/scenarios/Waits.ts"
import { effectUndos } from "../../d3e69b15/scenarios/EffectUndos.ts"
import { scenarios as ofLayout4 } from "../../d3e69b15/scenarios/index.ts"
import { lines } from "../../d3e69b15/scenarios/Lines.ts"
import { starts } from "../../d3e69b15/scenarios/Starts.ts"
import type { Scenario, Scenarios } from "../Scenario.ts"
import { draws } from "./Draws.ts"
import { held } from "./Held.ts"
import { largeValues } from "./Large.ts"
import { rules } from "./Rules.ts"
import { scheduled } from "./Scheduled.ts"
import { short } from "./Short.ts"

const groups = [
  ...[finished, steps, waits, undos, children, deploys, continued],
  ...[events, reports, queues, values, outage, effectBasics],
  ...[effectUndos, starts, lines]
]

/** The release has other rules for them, or they take too long. */
const leftOut: ReadonlyArray<string> = [
  "added steps",
  "an added step that is undone",
  "an added step that is open",
  "a step that is added while the run is undone",
  "an attempt after the interrupt",
  "Effect: an open undo after a defect",
  "too large for one removal",
  "Effect: a job of a queue"
]

const earlier = Record.filter(ofLayout4, (_, id) => groups.some((group) => id in group) && !leftOut.includes(id))

/** The release has stored in a line that the open attempt has begun, so that one counts. In an earlier crash, it would not. */
const inLayout5 = (scenario: Scenario): Scenario => {
  if (scenario.lines === undefined || scenario.body === undefined) return scenario
  const attempt = scenario.stored[1].includes("attempt 2") ? 3 : 2
  return { ...scenario, work: scenario.work.replace(/ again(?: \(attempt 2\))?/, ` again (attempt ${attempt})`) }
}

export const scenarios: Scenarios = {
  ...short,
  ...draws,
  ...rules,
  ...largeValues,
  ...scheduled,
  ...held,
  ...Record.map(earlier, inLayout5),
  // Layout 5 shows that an attempt has appended, so readers skip the entries of the one that the crash has ended.
  "a stream with an open step": { ...earlier["a stream with an open step"]!, streams: "hello, ask: a@3, b@3, bye" },
  "Effect: rounds with events, a stream and a label": {
    ...earlier["Effect: rounds with events, a stream and a label"]!,
    streams: "answer a: a, answer b: b, answer c: c"
  },
  // A bug pauses its run.
  died: { ...earlier["died"]!, stored: ["paused", "pay"], outcome: "paused" }
}
