/** Turns a scenario into one that begins with runners of the older release, and upgrades them, with crashes in between. */
import { Arbitrary } from "effect"
import { type Any, below, hour, pick } from "./Chance.ts"
import { type Fault, longKills, type Program, type Scenario, versionChanges } from "./Program.ts"
import * as Valid from "./Valid.ts"

const { all, map } = Arbitrary

type Unseeded = Omit<Scenario, "seed">

/** A fault takes seconds. So each added one has a moment of its own, and some programs start just before it. */
const moments = [30_000, 60_000, 90_000, 120_000]
const leadMillisMax = 1000

export const of = (scenario: Unseeded): Any<Unseeded> => {
  const kinds = all([crash, pick("a new runner joins", "upgrade a runner"), crashOrChange, crashOrChange])
  const programs = all(
    scenario.programs.map((program) => map(start, (at) => moved(withoutMistakes(program), at)))
  )
  return map(all([kinds, programs]), ([kinds, programs]) => {
    const added = kinds.map((kind, at): Fault => ({ kind, atMillis: moments[at]! }))
    const faults = [...scenario.faults, ...added, lastUpgrade].sort((one, other) => one.atMillis - other.atMillis)
    return { ...scenario, faults, programs }
  })
}

const [, killOlder] = longKills
const crash = pick(killOlder, "kill a runner", "crash a machine")
const crashOrChange = pick(killOlder, ...longKills, ...versionChanges)

const start = map(all([pick(...moments), below(100)]), ([moment, share]) => moment - share * leadMillisMax / 100)

/** The older release lets them do harm, and gives a replay other draws. */
const withoutMistakes = (program: Program): Program =>
  Valid.program(JSON.parse(JSON.stringify(program), (field, value) =>
    ["draws", "hasGap", "cleanup"].includes(field)
      ? undefined
      : Array.isArray(value)
      ? value.filter((op) => !["busy", "fetch", "bytes"].includes(op.kind))
      : value))

/** Its actions keep their distance from its start. */
const moved = (program: Program, atMillis: number): Program => ({
  ...program,
  atMillis,
  actions: program.actions.map((action) =>
    action.after === undefined ? { ...action, atMillis: action.atMillis + atMillis - program.atMillis } : action
  )
})

const lastUpgrade: Fault = { kind: "upgrade", atMillis: 2.5 * hour }
