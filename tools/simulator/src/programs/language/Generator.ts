/**
 * Makes a scenario from a seed. Each program uses only some of the features, so that these meet each other often.
 *
 * Programs start, sleeps end and faults begin close to the same few times. So a fault often falls between two commits of a run, and the
 * hours between them cost nothing.
 *
 * Source: Groce and others, "Swarm Testing", ISSTA 2012.
 */
import { Arbitrary, Effect } from "effect"
import * as BesideOlder from "./BesideOlder.ts"
import { type Any, beat, below, flag, hour, near, pick, several, sometimes, subset } from "./Chance.ts"
import type { Action, Block, Change, EventName, Fault, Group, Op, Program, Scenario, Step, Trouble } from "./Program.ts"
import { allOps, changeOf, faultKinds, opsOf } from "./Program.ts"
import * as SeriesGenerator from "./SeriesGenerator.ts"
import * as Valid from "./Valid.ts"

export const programsPerScenario = 50

export const scenario = (seed: number): Effect.Effect<Scenario> =>
  Arbitrary.sampleEffect(seed % 4 === 3 ? flatMap(ordinary, BesideOlder.of) : ordinary, { seed, count: 1 }).pipe(
    Effect.map(([sample]) => ({ seed, ...sample! })),
    Effect.orDie
  )

const { all, Constant, flatMap, map } = Arbitrary

const cluster = all({
  hasTwoRunners: flag(40),
  cacheBytes: sometimes(60, pick(1, 1, 20_000)),
  faults: map(
    all([
      several(pick(0, 1, 2, 3, 4), all({ kind: pick(...faultKinds, ...faultKinds.slice(0, 4)), atMillis: beat })),
      sometimes(40, all({ kind: Constant("deploy"), atMillis: beat }))
    ]),
    ([faults, deploy]): Array<Fault> =>
      [...faults, deploy ?? []].flat().toSorted((one, other) => one.atMillis - other.atMillis)
  ),
  // Both cost many virtual seconds.
  hasLongSteps: flag(15),
  hasDeadlyStep: flag(8)
})

type Cluster = typeof cluster extends Any<infer A> ? A : never

const withPrograms = (given: Cluster): Any<Omit<Scenario, "seed">> => {
  const { cacheBytes, faults, hasTwoRunners } = given
  const programs = all(Array.from({ length: programsPerScenario }, (_, number) => program(number, given)))
  const series = SeriesGenerator.from(programsPerScenario)
  return map(all([programs, series]), ([programs, series]) => ({ hasTwoRunners, cacheBytes, faults, programs, series }))
}

const ordinary = flatMap(cluster, withPrograms)

type Kind = Op["kind"] | "until" | "failures" | "refusal" | "rivals" | "cancel" | "finally" | "cleanups" | "audited"

/** A feature is a list of kinds of operations. */
const features: ReadonlyArray<ReadonlyArray<Kind>> = [
  ["sleep", "sleep"],
  ["wait", "wait", "sleep"],
  ["wait", "emit", "emit"],
  ["call", "send"],
  ["execute", "start"],
  ["all"],
  ["race", "race", "any", "sleep"],
  ["try", "fail"],
  ["finally"],
  ["branch", "loop"],
  ["compensated", "compensated"],
  ["detach"]
]

/** Fewer programs have these, because their readers take time, or because they stop their runs. */
const rareFeatures: typeof features = [
  ["append"],
  ["label", "label"],
  ["until"],
  ["uuid"],
  ["busy", "busy", "fetch", "bytes"]
]

const troubles: ReadonlyArray<Trouble> = [
  "declines",
  "declines",
  "declines with a cause",
  "throws once",
  "asks for a pause",
  "hangs once",
  "breaks and pauses",
  "breaks and fails"
]

const changes: ReadonlyArray<Change> = [
  "added",
  "added",
  "added with since",
  "removed",
  "removed with since",
  "renamed",
  "renamed with formerly",
  "moved"
]

/** What one program may use. */
interface Palette {
  readonly style: Program["style"]
  readonly kinds: ReadonlyArray<Kind>
  /** The kinds of work with a compensation. */
  readonly compensated: ReadonlyArray<Kind>
  readonly troubles: ReadonlyArray<Trouble>
  readonly changes: ReadonlyArray<Change>
  readonly stepMillis: ReadonlyArray<number>
  readonly ownPercent: number
  readonly undoPercent: number
  readonly limitPercent: number
  readonly interruptiblePercent: number
  readonly events: ReadonlyArray<EventName>
  readonly limit: Program["limit"]
  readonly continues: ReadonlyArray<number>
  readonly runs: number
  /** What the bodies of its runs begin with. */
  readonly openings?: ReadonlyArray<Block>
}

const sleep = (millis: number): Op => ({ kind: "sleep", id: 0, millis })
const lastRun: Op = { kind: "execute", id: 0, run: 2 }
const breaking: Op = { kind: "step", id: 0, millis: 0, trouble: "breaks and pauses" }

/** The last programs of each scenario have features that chance combines too seldom. */
const themes: ReadonlyArray<Partial<Palette>> = [
  {
    kinds: ["emit", "step"],
    limit: undefined,
    runs: 3,
    openings: [
      [
        { kind: "start", id: 0, run: 1 },
        { kind: "all", id: 0, lanes: [[lastRun], [sleep(hour), { kind: "fail", id: 0 }]] }
      ],
      [lastRun],
      [sleep(3 * hour)]
    ]
  },
  { style: "async", openings: [[{ kind: "race", id: 0, lanes: [[breaking], [sleep(50)]] }, sleep(hour)]] },
  { kinds: ["all", "race", "try", "audited", "audited", "step"], troubles: ["declines"], stepMillis: [10, 100, 2500] },
  { kinds: ["cleanups"], compensated: ["step", "call"], troubles: ["declines"], stepMillis: [0, 40, 300] },
  { style: "effect", kinds: ["cancel"], compensated: ["step", "call"], troubles: [], stepMillis: [40, 300, 2500] },
  {
    style: "effect",
    kinds: ["refusal"],
    compensated: ["step"],
    troubles: [],
    ownPercent: 90,
    undoPercent: 0,
    stepMillis: [40, 300]
  },
  { style: "effect", kinds: ["rivals", "rivals", "step"], compensated: ["call"] },
  {
    style: "effect",
    kinds: ["failures"],
    compensated: ["step"],
    troubles: ["declines"],
    stepMillis: [0, 40, 100, 300]
  },
  { kinds: ["failures", "failures", "compensated"], stepMillis: [0, 40, 100, 300] },
  { kinds: ["label", "label", "label", "step", "step", "sleep", "loop", "all", "compensated"] },
  { kinds: ["race", "any", "all", "loop", "wait", "wait", "wait", "wait", "sleep", "step"], events: ["Note"] },
  { kinds: ["race", "wait", "wait", "emit", "until"], events: ["Note"], continues: [0, 1, 2] },
  { kinds: ["step", "step", "sleep", "start"], limit: "list", runs: 3 },
  { kinds: ["step", "step", "all", "race", "execute", "start"], limitPercent: 80 },
  { kinds: ["wait", "emit", "emit", "sleep"], continues: [1, 2] },
  { kinds: ["race", "race", "wait", "wait", "sleep", "sleep"], continues: [1, 2] },
  { kinds: ["race", "race", "wait", "wait", "sleep", "sleep"], continues: [1, 2] }
]

/** Many runs last long enough to meet a deploy or an operator. */
const rest = pick<Block>([], [], [{ kind: "sleep", id: 0, millis: hour }])

const ending = flatMap(below(8), (at) => Constant<Block>(at > 2 ? [] : [{ kind: at === 0 ? "throw" : "fail", id: 0 }]))

const program = (number: number, { faults, hasDeadlyStep, hasLongSteps }: Cluster): Any<Program> => {
  const palette: Any<Palette> = all({
    style: pick("async", "effect"),
    kinds: map(
      all([subset(30, features), subset(15, rareFeatures)]),
      (chosen): Array<Kind> => ["step", "step", ...chosen.flat(2)]
    ),
    compensated: Constant(["step", "call", "call", "send", "execute"] as const),
    troubles: hasDeadlyStep && number === 0 ? Constant(["ends its process"] as const) : subset(25, troubles),
    changes: subset(faults.some(({ kind }) => kind === "deploy") ? 25 : 0, changes),
    stepMillis: Constant([0, 0, 10, 40, 100, 2500, hasLongSteps ? 20_000 : 0]),
    ownPercent: pick(0, 0, 30, 100),
    undoPercent: pick(0, 30, 70),
    limitPercent: Constant(8),
    interruptiblePercent: pick(0, 0, 0, 60),
    events: pick<Palette["events"]>(singleEvents, singleEvents, singleEvents, ["Note"], ["Note", "Note", "Paid"]),
    limit: sometimes(15, pick("one", "list")),
    continues: Constant([0, 0, 0, 1, 2]),
    runs: pick(2, 2, 3)
  })
  return flatMap(palette, (drawn) => {
    const palette = { ...drawn, ...themes[number + themes.length - programsPerScenario] }
    const runs = palette.kinds.some((kind) => kind === "emit" || kind === "start") ? palette.runs : 1
    const script = (run: number) =>
      all({
        body: map(
          all([block(palette, runs === 1 ? 2 : 1, pick(1, 2, 3, 4)), rest, ending]),
          (parts) => [...palette.openings?.[run] ?? [], ...parts.flat()]
        ),
        continues: pick(...palette.continues)
      })
    const code = all({
      style: Constant(palette.style),
      hasDefault: flag(4),
      pausesAtBug: flag(25),
      cleanup: Constant((["throw", "undo", "late"] as const)[number % 5]),
      isAwaited: flag(50),
      limit: Constant(palette.limit),
      atMillis: near(0, 0, 0, 0, 2000, 4000),
      scripts: all(Array.from({ length: runs }, (_, run) => script(run)))
    })
    return flatMap(code, (code) => {
      const numbered = Valid.program({ number, ...code, scripts: withIds(code.scripts), actions: [] })
      return map(actions(numbered), (actions) => Valid.program({ ...numbered, actions }))
    })
  })
}

const withIds = <A>(scripts: A): A => {
  let count = 0
  return JSON.parse(JSON.stringify(scripts, (field, value) => field === "id" ? ++count : value))
}

const block = (palette: Palette, depth: number, count: Any<number> = pick(1, 1, 2)): Any<Block> => {
  const nested = ["all", "race", "any", "try", "finally", "branch", "loop", "detach"]
  const kinds = palette.kinds.filter((kind) => depth > 0 || !nested.includes(kind))
  return several(count, flatMap(pick(...kinds), (kind) => operation(kind, palette, depth - 1)))
}

const someOf = <A>(percent: number, values: ReadonlyArray<A>): Any<A | undefined> =>
  values.length === 0 ? Constant(undefined) : sometimes(percent, pick(...values))

const id = Constant(0)
const singleEvents: Palette["events"] = ["Paid", "Paid", "Paid", "Sent"]
const pause = pick(50, 2000, 2000, hour, hour)

const step = (palette: Palette): Any<Step> =>
  all({
    kind: Constant("step"),
    id,
    millis: pick(...palette.stepMillis),
    trouble: someOf(35, palette.troubles),
    undo: sometimes(palette.undoPercent, pick("works", "works", "works", "works", "works", "throws once", "declines")),
    value: sometimes(5, Constant(2)),
    inner: sometimes(6, pick("call", "call", "callback")),
    isShared: flag(30),
    draws: flag(30),
    isLimited: flag(palette.limitPercent),
    isInterruptible: flag(palette.interruptiblePercent),
    onAbort: sometimes(60, pick("returns", "throws")),
    appends: flag(palette.kinds.includes("append") ? 60 : 0),
    labels: flag(palette.kinds.includes("label") ? 40 : 0),
    isOwn: flag(palette.ownPercent),
    change: someOf(40, palette.changes)
  })

const operation = (name: Kind, palette: Palette, depth: number): Any<Op> => {
  const inner = block(palette, depth)
  const optional = block(palette, depth, pick(0, 1))
  const isOwn = flag(palette.ownPercent)
  const run = pick(1, 1, palette.runs - 1)
  const event = pick(...palette.events)
  switch (name) {
    case "until": {
      const work = step({ ...palette, stepMillis: [...palette.stepMillis, 100, 2500, 2500] })
      const signal = flatMap(pick("wait", "sleep"), (kind) => operation(kind, palette, 0))
      return map(all([work, signal]), (ops) => ({ kind: "race", id: 0, isUntil: true, lanes: ops.map((op) => [op]) }))
    }
    // Several branches fail, each right after its compensation.
    case "failures": {
      const work = operation("compensated", palette, 0)
      const group = (kind: Any<"all" | "race">, lane: Any<Block>): Any<Op> =>
        all({ kind, id, lanes: several(pick(2, 2, 3), lane) })
      const first = flatMap(below(3), (at) => at > 0 ? work : group(pick("all", "all", "race"), all([work])))
      const lane = map(all([first, below(3)]), ([op, at]): Block => at > 0 ? [op, { kind: "fail", id: 0 }] : [op])
      return group(pick("all", "all", "all", "race"), lane)
    }
    // A step fails while compensated work goes on.
    case "refusal": {
      const refusal = map(step(palette), (op): Op => ({ ...op, millis: 10, trouble: "declines" }))
      return all({
        kind: Constant("all"),
        id,
        lanes: all([all([operation("compensated", palette, 0)]), all([refusal])])
      })
    }
    // The same in a race, which an uninterruptible step follows.
    case "cancel":
      return map(all([operation("refusal", palette, 0), isOwn]), ([lanes, isOwn]): Op => ({
        kind: "loop",
        id: 0,
        times: 1,
        body: [{ ...lanes, kind: "race" } as Op, { kind: "step", id: 0, millis: 0, isOwn, isUninterruptible: true }]
      }))
    // A step fails beside a branch that cleans up, or that catches a failure. The undoing sleeps, so it has a replay.
    case "cleanups": {
      const plain: Palette = { ...palette, kinds: ["step", "step", "wait", "compensated"] }
      const compensation: Block = [{ kind: "sleep", id: 0, millis: 2000 }]
      const first: Op = { kind: "compensated", id: 0, work: { kind: "call", id: 0 }, compensation }
      const guarded = flatMap(pick("finally", "finally", "try"), (kind) => operation(kind, plain, 0))
      return map(all([operation("refusal", palette, 0), guarded]), ([group, guarded]): Op => {
        const [work, refusal] = (group as Group).lanes
        const lanes = [[...work!, guarded], refusal!]
        return { kind: "loop", id: 0, times: 1, body: [first, { kind: "all", id: 0, lanes }] }
      })
    }
    case "audited":
      return all({
        kind: Constant("loop"),
        id,
        times: Constant(1),
        body: all([operation("busy", palette, 0), step(palette)])
      })
    case "finally":
      return all({ kind: Constant("try"), id, body: inner, otherwise: all([step(palette)]), isFinally: Constant(true) })
    case "rivals":
      return all({
        kind: Constant("race"),
        id,
        lanes: several(pick(2, 3), all([operation("compensated", palette, 0)]))
      })
    case "sleep":
      return all({
        kind: Constant(name),
        id,
        millis: pause,
        isOwn,
        isTimeout: flag(30),
        isDate: flag(15),
        change: someOf(30, palette.changes)
      })
    case "wait":
      return all({ kind: Constant(name), id, event, timeoutMillis: sometimes(50, pause), hasMatch: flag(25), isOwn })
    case "emit":
      return all({ kind: Constant(name), id, event, run: below(palette.runs) })
    case "execute":
    case "start":
      return all({ kind: Constant(name), id, run })
    case "all":
    case "race":
    case "any": {
      const idle = map(sometimes(12, Constant<Op>({ kind: "never", id: 0 })), (op) => op ?? [])
      const lane = map(all([inner, idle]), (parts) => parts.flat())
      return all({ kind: Constant(name), id, lanes: several(pick(2, 2, 2, 3), lane), isOwn })
    }
    case "try":
      return all({ kind: Constant(name), id, body: inner, otherwise: optional })
    case "branch": {
      const change = sometimes(palette.changes.length > 0 ? 50 : 0, Constant("added"))
      const test = all({ kind: Constant("step"), id, millis: pick(0, 40), value: pick(true, false), change })
      return all({ kind: Constant(name), id, test, body: optional, otherwise: inner })
    }
    case "loop":
      return all({ kind: Constant(name), id, times: pick(2, 2, 3), body: inner })
    case "detach":
      return all({ kind: Constant(name), id, body: inner })
    case "compensated": {
      const work = flatMap(pick(...palette.compensated), (kind) => operation(kind, palette, 0))
      const reports = palette.kinds.filter((kind) => kind === "append" || kind === "label")
      const compensation = block({
        ...palette,
        kinds: ["step", "step", "step", "call", "send", "sleep", "fail", ...reports]
      }, 0)
      return all({
        kind: Constant(name),
        id,
        work: work as Any<Step>,
        compensation,
        isChecked: flag(50),
        isForked: flag(50),
        hasGap: flag(palette.kinds.includes("busy") ? 50 : 3)
      })
    }
    case "busy":
      return all({ kind: Constant(name), id, millis: pick(1, 30, 300, 2500) })
    case "call":
    case "send":
    case "append":
    case "uuid":
    case "label":
    case "fetch":
    case "bytes":
    case "fail":
      return Constant({ kind: name, id: 0 } as Op)
    default:
      return step(palette)
  }
}

/** Most waits get an event, and most other runs a start. An operator disturbs every second program. */
const actions = (program: Program): Any<Array<Action>> => {
  const ids = allOps(program).map((op) => op.id)
  const time: Any<Pick<Action, "after" | "atMillis">> = flatMap(
    someOf(50, ids),
    (after) =>
      all({ after: Constant(after), atMillis: after === undefined ? beat : pick(0, 0, 5, 20, 60, 300, 2000, hour / 2) })
  )
  const timed = (action: Any<Omit<Action, "atMillis">>): Any<Action> =>
    map(all([action, time]), ([what, when]) => ({ ...what, ...when }))
  const repairs = pick("interrupt", "interrupt", "interrupt", "interrupt", "kill", "resume", "restart", "restart")
  const perRun = program.scripts.flatMap(({ body, continues }, run) => {
    const ops = opsOf(body)
    const step = someOf(60, ops.filter((op) => op.kind === "step").map((op) => op.id))
    const changed = ops.filter((op) => changeOf(op) !== undefined)
    return [
      several(run === 0 ? pick(0, 0, 0, 0, 1) : pick(0, 1, 1), timed(Constant({ kind: "start", run }))),
      several(
        run === 0 ? pick(0, 0, 0, 1, 1, 2) : pick(0, 0, 0, 0, 1),
        timed(all({ kind: repairs, run: Constant(run), step }))
      ),
      ...changed.map((op) => several(pick(0, 0, 0, 1), timed(Constant({ kind: "skip", run, step: op.id })))),
      ...ops.filter((op) => op.kind === "wait").map(({ event }) =>
        several(
          pick(0, 1, event === "Note" ? 2 : 1, continues + 1),
          timed(map(flag(20), (isRetried) => ({ kind: "emit", run, event, isRetried })))
        )
      )
    ]
  })
  return map(all(perRun), (lists) => lists.flat())
}
