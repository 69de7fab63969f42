/** The scenarios that are one change simpler than a given one. The largest changes come first. */
import { type Block, blocksOf, mapBlocks, type Op, type Program, type Scenario } from "./Program.ts"
import type { Series } from "./Series.ts"
import * as Valid from "./Valid.ts"

export interface Candidate {
  /** It names the change, and is the same for that change of a smaller scenario. */
  readonly label: string
  readonly scenario: Scenario
}

type Changes<A> = Array<readonly [label: string, changed: A]>

/** With other delays of the network, a program may fail also without its neighbours. */
const otherSeeds = 6

/** @param number of the program or the series that fails. */
export const of = (scenario: Scenario, number: number | undefined): Array<Candidate> => {
  const { faults, programs, series: all = [] } = scenario
  const own = all.find((each) => each.number === number)
  const changes: Changes<Scenario> = [
    ...programs.length + all.length > 1 ? fewer(scenario, number) : [],
    ["no other series", { ...scenario, series: own && [own] }],
    ["no faults", { ...scenario, faults: [] }],
    ...without(faults, "fault").map(within((faults) => ({ ...scenario, faults }))),
    ["one runner", { ...scenario, hasTwoRunners: undefined }],
    ["default cache", { ...scenario, cacheBytes: undefined }],
    ...programs.filter((each) => each.number === number || programs.length === 1).flatMap((given) =>
      program(given).map(within((changed) => ({
        ...scenario,
        programs: programs.map((each) => each === given ? Valid.program(changed) : each)
      })))
    ),
    ...own === undefined
      ? []
      : series(own).map(within((changed) => ({ ...scenario, series: all.with(all.indexOf(own), changed) })))
  ]
  const known = new Set([JSON.stringify(scenario)])
  return changes.filter(([, changed]) => known.size < known.add(JSON.stringify(changed)).size)
    .map(([label, scenario]) => ({ label, scenario }))
}

const within = <A, B>(wrap: (inner: A) => B) => ([label, inner]: readonly [string, A]) => [label, wrap(inner)] as const

const without = <A>(items: ReadonlyArray<A>, name: string): Changes<Array<A>> =>
  items.map((item, at) => [`no ${name} ${JSON.stringify(item)}`, items.toSpliced(at, 1)])

const fewer = (scenario: Scenario, number: number | undefined): Changes<Scenario> => {
  const { programs, seed } = scenario
  const own = programs.filter((each) => each.number === number)
  const others = programs.filter((each) => each.number !== number)
  const half = Math.ceil(others.length / 2)
  const series = scenario.series?.filter((each) => each.number === number) ?? []
  const alone = Array.from({ length: (own.length + series.length) * otherSeeds }, (_, at) => ({
    ...scenario,
    seed: seed + at,
    programs: own,
    series
  }))
  const halves = [others.slice(0, half), others.slice(half)].map((dropped) => ({
    ...scenario,
    programs: programs.filter((each) => !dropped.includes(each))
  }))
  return [...alone, ...halves].map((each) => [`${each.seed} with ${each.programs.map(({ number }) => number)}`, each])
}

const series = (given: Series): Changes<Series> => {
  const { requests } = given
  const plainer = [{ next: undefined }, { isRepeated: undefined }, { hasEvent: undefined }]
  const simpler = [{ isBrief: undefined }, { isLimited: undefined }, { ending: "returns" }, { stepMillis: 0 }] as const
  return [
    ...without(requests, "request").map(within((requests) => ({ ...given, requests }))),
    ...simpler.map((change) => [Object.keys(change).join(), { ...given, ...change }] as const),
    ...requests.flatMap((request, at) =>
      plainer.map((change) =>
        [`${request.id} ${Object.keys(change)}`, {
          ...given,
          requests: requests.with(at, { ...request, ...change })
        }] as const
      )
    )
  ]
}

const program = (given: Program): Changes<Program> => {
  const { actions, scripts } = given
  const withScript = (at: number, change: Partial<Program["scripts"][number]>): Program => ({
    ...given,
    scripts: scripts.with(at, { ...scripts[at]!, ...change })
  })
  return [
    ["fewer runs", { ...given, scripts: scripts.slice(0, Math.max(1, scripts.length - 1)) }],
    ["no actions", { ...given, actions: [] }],
    ...scripts.flatMap(({ continues }, at): Changes<Program> => [
      [`empty ${at}`, withScript(at, { body: [], continues: 0 })],
      [`fewer than ${continues} rounds of ${at}`, withScript(at, { continues: Math.max(0, continues - 1) })]
    ]),
    ...without(actions, "action").map(within((actions) => ({ ...given, actions }))),
    ...scripts.flatMap(({ body }, at) => block(body).map(within((body) => withScript(at, { body })))),
    ["no cleanup", { ...given, cleanup: undefined }],
    ["no pause at a bug", { ...given, pausesAtBug: undefined }],
    ["no default", { ...given, hasDefault: undefined }],
    ["not awaited", { ...given, isAwaited: undefined }],
    ["no limit", { ...given, limit: undefined }],
    ["at once", { ...given, atMillis: 0 }],
    // An action that counts from an operation keeps that operation from being removed.
    ...actions.flatMap((action, at): Changes<Program> =>
      (action.after === undefined ? [] : [1000, 1_800_000]).map((atMillis) => [
        `${JSON.stringify(action)} at ${atMillis}`,
        { ...given, actions: actions.with(at, { ...action, after: undefined, atMillis }) }
      ])
    )
  ]
}

const block = (ops: Block): Changes<Block> =>
  ops.flatMap((op, at) => operation(op).map(within((changed) => ops.toSpliced(at, 1, ...changed))))

const options = [
  "trouble",
  "undo",
  "value",
  "inner",
  "isShared",
  "draws",
  "isChecked",
  "hasGap",
  "isForked",
  "isLimited",
  "isInterruptible",
  "isUninterruptible",
  "onAbort",
  "appends",
  "labels",
  "isDate",
  "isOwn",
  "isTimeout",
  "change",
  "timeoutMillis"
]

const operation = (op: Op): Changes<Block> => {
  const changes: Changes<Block> = [
    ["removed", []],
    ...blocksOf(op).map((inner, at) => [`block ${at}`, inner] as const),
    ["in sequence", blocksOf(op).flat()],
    ..."lanes" in op && op.lanes.length > 2
      ? op.lanes.map((_, at) => [`no lane ${at}`, [{ ...op, lanes: op.lanes.toSpliced(at, 1) }]] as const)
      : [],
    ...op.kind === "loop" ? [["two turns", [{ ...op, times: 2 }]] as const] : [],
    ...op.kind === "step" ? [["quick", [{ ...op, millis: 0 }]] as const] : [],
    ...options.filter((name) => name in op).map((name) => [name, [{ ...op, [name]: undefined }]] as const)
  ]
  const inner = blocksOf(op).flatMap((given, at) =>
    block(given).flatMap(([label, changed]): Changes<Block> => {
      const isFixed = at === 0 && (op.kind === "branch" || op.kind === "compensated")
      if (!isFixed) return [[label, [mapBlocks(op, (each) => each === given ? changed : each)]]]
      return changed.length === 0 ? [] : [[label, [{ ...op, [op.kind === "branch" ? "test" : "work"]: changed[0] }]]]
    })
  )
  return [...changes.map(([label, changed]) => [`${op.id} ${label}`, changed] as const), ...inner]
}
