/** Turns a scenario into one in which runners of the older release come and go, with crashes in between. */
import { Arbitrary } from "effect"
import { type Any, hour, near, pick, several } from "./Chance.ts"
import {
  allOps,
  bareStepOf,
  type Block,
  type Fault,
  type Op,
  opsOf,
  type Program,
  type Scenario,
  versionChanges
} from "./Program.ts"

const { all, map } = Arbitrary

type Unseeded = Omit<Scenario, "seed">

export const of = (scenario: Unseeded): Any<Unseeded> => {
  const first = change(pick("an older runner joins", "a runner goes back"))
  const further = several(pick(0, 1, 2), change(pick(...versionChanges)))
  return map(all([first, further]), (changes) => ({
    ...scenario,
    faults: [...scenario.faults, ...changes.flat(2), lastUpgrade].sort((one, other) => one.atMillis - other.atMillis),
    programs: scenario.programs.filter(isKnownToOlder),
    series: undefined
  }))
}

/** It comes while many runs are young. A crash may follow it at once. */
const change = (kind: Any<Fault["kind"]>): Any<Array<Fault>> =>
  map(
    all([kind, near(0, 0, 0, 2000, 2000, 4000), several(pick(0, 1, 1, 2), pick("kill a runner", "crash a machine"))]),
    ([kind, atMillis, crashes]) => [kind, ...crashes].map((kind) => ({ kind, atMillis }))
  )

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
