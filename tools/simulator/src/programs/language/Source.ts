/** Prints a program as the source that a user would write, with its schedule. The number in a name is the id of its operation. */
import {
  type Action,
  allOps,
  type Block,
  changeOf,
  type Leaf,
  type Op,
  type Program,
  type Scenario,
  type Sleep,
  type Step
} from "./Program.ts"
import * as Releases from "./Releases.ts"
import * as Series from "./Series.ts"

type Lines = Array<string>

export const of = (scenario: Scenario, program: Program): string => {
  const isDeployed = allOps(program).some((op) => changeOf(op) !== undefined)
  const code = (release: Releases.Release): Lines => [
    ...isDeployed ? [`// the ${release} release`] : [],
    ...program.scripts.flatMap((_, run) => script(program, run, release))
  ]
  return [
    ...code("first"),
    ...isDeployed ? code("next") : [],
    ...schedule(scenario, program).map((line) => `// ${line}`)
  ].join("\n")
}

/** A series has one body, so its figures stand for its source. */
export const ofSeries = ({ cacheBytes, faults, hasTwoRunners }: Scenario, series: Series.Series): string => {
  const { ending, isBrief, isLimited, requests, sleepMillis, stepMillis, style, takes, timeoutMillis } = series
  const timed = requests.map((request) => ({
    atMillis: request.atMillis,
    kind: `${Series.titleOf(request)}${request.next === undefined ? "" : `, then ${Series.titleOf(request.next)}`}`
  }))
  return [
    `${Series.keyOf(series)}, in the ${style} style: opens, takes ${takes} events within ${time(timeoutMillis)} each,`,
    `sleeps for ${time(sleepMillis)}, closes, and ${ending}. Each step takes ${time(stepMillis)}`,
    ...isBrief ? ["a retention of 0"] : [],
    ...isLimited ? ["a limit on runs"] : [],
    ...hasTwoRunners ? ["two runners"] : [],
    ...cacheBytes === undefined ? [] : [`a cache of ${cacheBytes} bytes`],
    ...[...timed, ...faults].sort((one, other) => one.atMillis - other.atMillis)
      .map(({ atMillis, kind }) => `at ${time(atMillis)}: ${kind}`)
  ].map((line) => `// ${line}`).join("\n")
}

const runName = (run: number): string => "ABC"[run]!

const time = (millis: number): string => {
  if (millis < 1000) return `${millis} ms`
  if (millis < 1_800_000) return `${millis / 1000} s`
  return `${Math.floor(millis / 60_000)} min${millis % 60_000 === 0 ? "" : ` ${time(millis % 60_000)}`}`
}

const schedule = ({ cacheBytes, faults, hasTwoRunners, programs }: Scenario, program: Program): Lines => {
  const describe = ({ event, isRetried, kind, run, step }: Action): string =>
    `${kind} ${event === undefined ? "" : `${event}${isRetried ? " three times with one key" : ""} to `}${
      runName(run)
    }${step === undefined ? "" : ` at step${step}`}`
  const timed = [
    { atMillis: program.atMillis, kind: program.isAwaited ? "execute A" : "start A" },
    ...program.actions.filter(({ after }) => after === undefined).map((action) => ({
      ...action,
      kind: describe(action)
    })),
    ...faults
  ].sort((one, other) => one.atMillis - other.atMillis)
  return [
    ...program.limit === undefined
      ? []
      : [`the runs take turns${program.limit === "list" ? ", by a list of limits" : ""}`],
    ...hasTwoRunners ? ["two runners"] : [],
    ...cacheBytes === undefined ? [] : [`a cache of ${cacheBytes} bytes`],
    ...programs.length > 1 ? [`beside ${programs.length - 1} other programs`] : [],
    ...timed.map(({ atMillis, kind }) => `at ${time(atMillis)}: ${kind}`),
    ...program.actions.filter(({ after }) => after !== undefined).map((action) =>
      `${time(action.atMillis)} after operation ${action.after} is reached: ${describe(action)}`
    )
  ]
}

const script = (
  { cleanup, hasDefault, pausesAtBug, scripts, style }: Program,
  run: number,
  release: Releases.Release
): Lines => {
  const { body, continues } = scripts[run]!
  const isAsync = style === "async"
  const name = runName(run)
  const payload = `{ round${hasDefault && run === 0 ? ", token = randomUUID()" : ""} }`
  const next = isAsync ? "await run.continueWith(" : `yield* Workflows.continueWith(${name}, `
  const lines = [
    ...cleanup !== undefined && run === 0
      ? [`// An interrupt leads to a step "cleanup". The operator's mode: ${cleanup}`]
      : [],
    ...block(Releases.of(body, release), isAsync),
    ...continues > 0 ? [`if (round < ${continues}) ${next}{ round: round + 1 })`] : []
  ]
  const option = pausesAtBug && run === 0 ? "" : `onError: "fail", `
  return isAsync
    ? wrap(`const ${name} = workflow("${name}", { ${option}async run(run, ${payload}) {`, lines, "} })")
    : wrap(`${name}.toLayer(Effect.fn(function*(${payload}) {`, lines, "}))")
}

const indent = (lines: Lines): Lines => lines.map((line) => `  ${line}`)

const wrap = (before: string, lines: Lines, after: string): Lines => [before, ...indent(lines), after]

const around = (before: string, lines: Lines, after = ""): Lines =>
  lines.map((line, at) => `${at === 0 ? before : ""}${line}${at === lines.length - 1 ? after : ""}`)

const block = (ops: Block, isAsync: boolean): Lines => ops.flatMap((op) => statement(op, isAsync))

/** A block as a promise or an effect. */
const value = (ops: Block, isAsync: boolean): Lines => {
  const lines = block(ops, isAsync)
  const prefix = isAsync ? "await " : "yield* "
  if (ops.length === 1 && lines.length === 1 && lines[0]!.startsWith(prefix)) return [lines[0]!.slice(prefix.length)]
  return isAsync ? wrap("(async () => {", lines, "})()") : wrap("Effect.gen(function*() {", lines, "})")
}

const statement = (op: Op, isAsync: boolean): Lines => {
  const wait = isAsync ? "await " : "yield* "
  const choice = (before: string, middle: string, { body, otherwise }: Record<"body" | "otherwise", Block>): Lines => [
    ...wrap(before, block(body, isAsync), middle),
    ...indent(block(otherwise, isAsync)),
    "}"
  ]
  switch (op.kind) {
    case "all":
    case "race":
    case "any": {
      if (op.isUntil) return [`await ${step(op.lanes[0]![0] as Step, "run", leaf(op.lanes[1]![0] as Leaf, true))}`]
      const name = {
        all: "Effect.all",
        race: "Effect.raceAllFirst",
        any: op.isOwn ? "DurableDeferred.raceAll" : "Effect.raceAll"
      }
      const lanes = op.lanes.flatMap((lane) => around("", value(lane, isAsync), ","))
      const options = !isAsync && op.kind === "all" ? `, { concurrency: "unbounded" }` : ""
      return wrap(`${wait}${isAsync ? `Promise.${op.kind}` : name[op.kind]}([`, lanes, `]${options}) /* ${op.id} */`)
    }
    case "try":
      if (isAsync) return choice("try {", op.isFinally ? "} finally {" : "} catch {", op)
      return wrap(`yield* Effect.${op.isFinally ? "ensuring" : "catch"}(`, [
        ...around("", value(op.body, false), ","),
        ...around(op.isFinally ? "" : "() => ", value(op.otherwise, false))
      ], ")")
    case "branch":
      return choice(`if (${wait}${leaf(op.test, isAsync)}) {`, "} else {", op)
    case "since":
      return choice(`if (${wait}${isAsync ? "run" : "Workflows"}.since("since${-op.id}")) {`, "} else {", op)
    case "loop":
      return wrap(`for (let turn = 0; turn < ${op.times}; turn++) {`, block(op.body, isAsync), "}")
    case "detach":
      return isAsync
        ? around("void ", value(op.body, true))
        : around("yield* Effect.forkChild(", value(op.body, false), ")")
    case "compensated": {
      if (isAsync) {
        return [
          ...statement(op.work, true),
          ...op.hasGap ? ["await audit()"] : [],
          ...around("run.undo(() => ", value(op.compensation, true), ")")
        ]
      }
      const forked = op.isForked ? `Effect.raceFirst(${leaf(op.work, false)}, Effect.never)` : leaf(op.work, false)
      const checked = op.isChecked ? `Effect.filterOrFail(${forked}, isReceipt)` : forked
      const audited = op.hasGap ? `Effect.tap(${checked}, Effect.promise(audit))` : checked
      return around(`yield* Workflow.withCompensation(${audited}, () => `, value(op.compensation, false), ")")
    }
    case "label":
      return [`${isAsync ? "run" : "yield* Workflows"}.label({ stage: ${op.id} })`]
    case "busy":
      return [isAsync ? `await delay(${op.millis})` : `yield* Effect.promise(() => delay(${op.millis}))`]
    case "fetch":
      return [isAsync ? "await fetch(url)" : "yield* Effect.promise(() => fetch(url))"]
    case "bytes":
      return ["randomBytes(8)"]
    case "never":
      return [isAsync ? "await new Promise(() => {})" : "yield* Effect.never"]
    case "fail":
      return [isAsync ? `throw new Failure("failure ${op.id}")` : `yield* Effect.fail("failure ${op.id}")`]
    case "throw":
      return [isAsync ? `throw new Error("a defect")` : `yield* Effect.die("a defect")`]
    default:
      return op.kind === "step" && typeof op.value === "number"
        ? [`const size${op.id} = ${wait}${leaf(op, isAsync)}`, `for (let at = 0; at < 3; at += size${op.id}) {}`]
        : [`${wait}${leaf(op, isAsync)}`]
  }
}

const nameOf = (op: Step | Sleep): string =>
  op.isRenamed ? `"new${op.id}"` : op.kind === "step" && op.isShared ? `"item" /* ${op.id} */` : `"${op.kind}${op.id}"`

const leaf = (op: Leaf, isAsync: boolean): string => {
  const owner = isAsync ? "run" : "Workflows"
  switch (op.kind) {
    case "step":
      return op.isUninterruptible ? `Effect.uninterruptible(${step(op, owner)})` : step(op, owner)
    case "sleep":
      if (op.isTimeout) return `Effect.sleep("${time(op.millis)}") /* ${op.id} */`
      if (op.isOwn) return `DurableClock.sleep({ name: ${nameOf(op)}, duration: "${time(op.millis)}" })`
      if (op.isDate) return `${owner}.sleep(${nameOf(op)}, dateIn("${time(op.millis)}"))`
      return `${owner}.sleep(${nameOf(op)}, "${time(op.millis)}")`
    case "wait": {
      const fields = [
        ...op.timeoutMillis === undefined ? [] : [`timeout: "${time(op.timeoutMillis)}"`],
        ...op.hasMatch ? ["match: endsInEvenDigit"] : []
      ]
      const options = fields.length === 0 ? "" : `, { ${fields.join(", ")} }`
      return `${op.isOwn ? "DurableDeferred.await" : `${owner}.wait`}(${op.event}${options}) /* ${op.id} */`
    }
    case "append":
      return `${isAsync ? "run" : "DurableStream"}.append(Output, ${op.id})`
    case "uuid":
      return `${isAsync ? "run.uuid()" : "Workflows.uuid"} /* ${op.id} */`
    case "emit":
      return isAsync
        ? `run.emit(${runName(op.run)}, key, ${op.event}, ${op.id})`
        : `DurableDeferred.succeed(${op.event}, { token: tokenOf${runName(op.run)}, value: ${op.id} })`
    case "call":
    case "send":
      return `${isAsync ? `run.${op.kind}(Tally, id)` : `Tally.${op.kind}(id)`}.add(${op.id})`
    default:
      return isAsync
        ? `run.${op.kind}(${runName(op.run)}, payload) /* ${op.id} */`
        : `${runName(op.run)}.execute(payload${op.kind === "start" ? ", { discard: true }" : ""}) /* ${op.id} */`
  }
}

const step = (op: Step, owner: string, until?: string): string => {
  const traits = [
    op.millis > 0 && `takes ${time(op.millis)}`,
    op.inner && (op.inner === "call" ? "calls Tally" : "sends to Tally from a callback"),
    op.draws && "gets draws of the body",
    op.appends && "appends",
    op.labels && "sets the label",
    op.onAbort && `${op.onAbort} at an abort`,
    op.trouble,
    op.value !== undefined && `returns ${op.value}`
  ].filter(Boolean)
  const work = traits.length === 0 ? "work" : `work("${traits.join(", ")}")`
  if (op.isOwn) return `Activity.make({ name: ${nameOf(op)}, execute: ${work} })`
  const options = [
    op.undo && (op.undo === "works" ? "undo" : `undo: work("${op.undo}")`),
    op.trouble === "hangs once" && `timeout: "1 s"`,
    /^breaks|^ends/.test(op.trouble ?? "") &&
    `retry: { attempts: 3${op.trouble === "breaks and fails" ? `, then: "fail"` : ""} }`,
    until && `until: ${until}`,
    op.isInterruptible && "interruptible: true",
    op.isLimited && "limit: { key, concurrent: 1 }",
    op.isRenamed && op.change === "renamed with formerly" && `formerly: "step${op.id}"`
  ].filter(Boolean)
  return `${owner}.step(${nameOf(op)}, ${work}${options.length === 0 ? "" : `, { ${options.join(", ")} }`})`
}
