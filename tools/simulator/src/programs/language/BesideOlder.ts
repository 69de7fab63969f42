/** Turns a scenario into one in which runners of the older release come and go, with crashes in between. */
import { Arbitrary } from "effect"
import { type Any, below, hour, pick } from "./Chance.ts"
import {
  allOps,
  bareStepOf,
  type Block,
  type Fault,
  longKills,
  type Op,
  opsOf,
  type Program,
  type Scenario,
  versionChanges
} from "./Program.ts"

const { all, map } = Arbitrary

type Unseeded = Omit<Scenario, "seed">

/** A fault takes seconds. So each added one has a moment of its own, and some programs start just before it. */
const moments = [30_000, 60_000, 90_000, 120_000]
const leadMillisMax = 1000

export const of = (scenario: Unseeded): Any<Unseeded> => {
  const kinds = all([pick(joins, joins, "a runner goes back"), crash, crashOrChange, crashOrChange])
  const programs = all(
    scenario.programs.filter(isKnownToOlder).map((program) => map(start, (at) => moved(program, at)))
  )
  return map(all([kinds, programs]), ([kinds, programs]) => {
    const added = kinds.map((kind, at): Fault => ({ kind, atMillis: moments[at]! }))
    const faults = [...scenario.faults, ...added, lastUpgrade].sort((one, other) => one.atMillis - other.atMillis)
    return { ...scenario, faults, programs, series: undefined }
  })
}

const joins = "an older runner joins"

const [killNew] = longKills
const crash = pick(killNew, killNew, ...longKills, "kill a runner", "crash a machine")
const crashOrChange = pick(killNew, killNew, ...longKills, ...versionChanges)

const start = map(all([pick(...moments), below(100)]), ([moment, share]) => moment - share * leadMillisMax / 100)

/** Its actions keep their distance from its start. */
const moved = (program: Program, atMillis: number): Program => ({
  ...program,
  atMillis,
  actions: program.actions.map((action) =>
    action.after === undefined ? { ...action, atMillis: action.atMillis + atMillis - program.atMillis } : action
  )
})

const lastUpgrade: Fault = { kind: "upgrade", atMillis: 2.5 * hour }

/** The model has today's rules. So it cannot judge what the older release lacks, or does in another way. */
const isKnownToOlder = (program: Program): boolean =>
  !program.pausesAtBug && !sharesChild(program) && !allOps(program).some(isNewer)

/** The older release interrupts a child that another run still awaits. */
const sharesChild = ({ scripts }: Program): boolean => {
  const childrenOf = (body: Block) => new Set(opsOf(body).flatMap((op) => op.kind === "execute" ? op.run : []))
  const children = scripts.flatMap(({ body }) => [...childrenOf(body)])
  return new Set(children).size < children.length
}

const isNewer = (op: Op): boolean => {
  if (op.kind === "wait") return op.hasMatch === true
  // The loser of a race could pause its run.
  if (op.kind === "race" || op.kind === "any") return op.lanes.some((lane) => bareStepOf(lane) !== undefined)
  // A deadly step may also crash a runner before it has noticed the older one, which is outside of the contract.
  return op.kind === "step" && (op.trouble === "asks for a pause" || op.trouble === "ends its process")
}
