/**
 * What a program with one counter needs to start, and while it is idle, beside a bare Node. It runs from the built package, as users run
 * it. Each figure is the sum of the program and the process of its member. Source of the figures: proc(5).
 */
import { Effect, Stream } from "effect"
import { ChildProcess } from "effect/process"
import * as Fs from "node:fs"
import { BenchError, Missing, toBenchError } from "../../BenchError.ts"
import * as Restate from "../../calls/Restate.ts"
import * as Checkout from "../../Checkout.ts"
import { temporaryDirectory } from "../../clusters/Cluster.ts"
import * as Limits from "../../Limits.ts"
import { type Options, scaled } from "../../Options.ts"
import * as Ports from "../../Ports.ts"
import * as Processes from "../../Processes.ts"
import { Progress } from "../../Progress.ts"
import type { Row } from "../../Report.ts"
import * as Replicas from "../../serve/Replicas.ts"
import * as Rounds from "../Rounds.ts"
import { tenSteps, usual } from "./ServeRows.ts"

/** A caller keeps its connection, and writes its credential, for 30 seconds after its last call. */
const settleMillis = 35_000
const idleMillis = 15_000

interface Figures {
  readonly startMillis: number
  readonly idleMillisPerSecond: number
  readonly residentMebibytes: number
  /** Pages of files count only for the process that has the most, because most are those of Node. */
  readonly sharedMebibytes: number
}

const bare = `console.log("ready"); setInterval(() => {}, 1e6)`

const counter = (dataDirectory: string, port: string): string => `
  import { actor, serve } from "dkv/actors/promise"
  const Counter = actor("Counter", { initial: 0, calls: { add: async (self) => ++self.state } })
  const app = await serve({ actors: [Counter], dataDirectory: ${JSON.stringify(dataDirectory)}, port: ${port} })
  console.log(await app.call(Counter, "a").add())
`

/** Each is due once a day, and none within hours. */
const scheduled = (count: number) => (dataDirectory: string, port: string): string => `
  import { schedule, serve, workflow } from "dkv/actors/promise"
  const Report = workflow("Report", { key: ({ key }) => key, run: async () => {} })
  const hour = (new Date().getUTCHours() + 12) % 24
  const schedules = Array.from({ length: ${count} }, (_, at) =>
    schedule("report-" + at, { workflow: Report, cron: at % 60 + " " + hour + " * * *" }))
  const app = await serve({ workflows: [Report], schedules, dataDirectory: ${
    JSON.stringify(dataDirectory)
  }, port: ${port} })
  await app.execute(Report, { key: "first" })
  console.log("ready")
`

export const run = Effect.fnUntraced(function*(options: Options) {
  yield* onLinux
  const progress = yield* Progress
  for (const checkout of [Checkout.own, options.baseline ?? []].flat()) {
    yield* progress.say(`building the package in ${checkout}`)
    yield* Checkout.build(checkout)
  }
  const all: Record<"node" | "own" | "baseline", Array<Figures>> = { node: [], own: [], baseline: [] }
  for (let round = 0; round < options.rounds; round++) {
    yield* progress.say(`round ${round + 1}`)
    all.node.push(yield* measure(Checkout.own, bare, 0, 0))
    all.own.push(yield* measureProgram(options, Checkout.own))
    if (options.baseline !== undefined) all.baseline.push(yield* measureProgram(options, options.baseline))
  }
  const compared = (name: string, unit: string, figure: keyof Figures) => {
    const of = (kind: keyof typeof all) => Rounds.series(name, unit, all[kind].map((each) => each[figure]))
    return [
      of("own"),
      ...figure === "idleMillisPerSecond" ? [] : [Rounds.ratio("over a bare Node", of("own"), of("node"))],
      ...options.baseline === undefined ? [] : [Rounds.ratio("over the baseline", of("own"), of("baseline"))]
    ]
  }
  const series = [
    ...compared("CPU time until the first answer", "ms", "startMillis"),
    ...compared("idle memory, with the files that both processes share counted once", "MiB", "sharedMebibytes"),
    ...compared("idle memory, as the sum of both resident sets", "MiB", "residentMebibytes"),
    ...compared("idle CPU time", "ms/s", "idleMillisPerSecond")
  ]
  return { _tag: "Series", row: "footprint", series } satisfies Row
})

/** The idle CPU time of a program with many schedules, beside the same without any. A shard with a timer reads the clock once a minute. */
export const withSchedules = Effect.fnUntraced(function*(options: Options) {
  yield* onLinux
  yield* Checkout.build(Checkout.own)
  const idle = (name: string, count: number) => ({
    name,
    measure: Effect.map(
      measureProgram(options, Checkout.own, scheduled(count), 60_000),
      ({ idleMillisPerSecond }) => idleMillisPerSecond
    )
  })
  const series = yield* Rounds.pair(options, "ms/s", {
    first: idle(`idle CPU time with ${Limits.idleSchedules} schedules`, Limits.idleSchedules),
    second: idle("the same with none", 0)
  })
  return { _tag: "Series", row: "idle-schedules", series } satisfies Row
})

/** Three replicas beside three nodes of Restate and its service, each after the loads of the rows `serve-…`. */
export const underLoad = Effect.fnUntraced(function*(options: Options) {
  yield* onLinux
  yield* Checkout.build(Checkout.own)
  const replicas = yield* Replicas.start(options, 3, { isBuilt: true })
  const limited = yield* Replicas.start(options, 3, { isBuilt: true, memory: "512MiB" })
  const restate = yield* Restate.startNodes(options, 3)
  const afterLoads = Effect.fnUntraced(function*({ measure, processes }: typeof restate) {
    for (const load of [tenSteps, { ...tenSteps, steps: 1 }, {}]) {
      yield* measure({ ...usual, ...load, millis: 1000 * options.seconds })
    }
    return sum(processes.flatMap(({ pid }) => Processes.family(pid)).map((pid) => Processes.mebibytes(pid, "Pss")))
  })
  const { ours, small, theirs } = yield* Rounds.inTurns(options, "MiB", {
    ours: { name: "proportional set size of three replicas", measure: afterLoads(replicas) },
    small: { name: "the same with DKV_MEMORY=512MiB", measure: afterLoads(limited) },
    theirs: { name: `the same with Restate ${Restate.version}`, measure: afterLoads(restate) }
  })
  const series = [
    ours,
    small,
    theirs,
    Rounds.ratio("the first over the third", ours, theirs),
    Rounds.ratio("the second over the third", small, theirs)
  ]
  return { _tag: "Series", row: "serve-memory", series } satisfies Row
}, Effect.scoped)

const onLinux = Effect.suspend(() =>
  process.platform === "linux"
    ? Effect.void
    : Effect.fail(new Missing({ message: "This row needs the /proc of Linux." }))
)

const measureProgram = Effect.fnUntraced(
  function*(options: Options, checkout: string, program = counter, millis = idleMillis) {
    const directory = yield* temporaryDirectory(options.dataDirectory, "footprint")
    const [address] = yield* Ports.freeAddresses(1)
    const code = program(directory, Ports.portOf(address!))
    return yield* measure(checkout, code, scaled(options, settleMillis), scaled(options, millis))
  },
  Effect.scoped
)

/** The root of a checkout is the package `dkv`, so `code` can import it there. It has started when it prints. */
const measure = Effect.fnUntraced(
  function*(checkout: string, code: string, settleMillis: number, idleMillis: number) {
    const program = yield* ChildProcess.make(process.execPath, ["--input-type=module", "--eval", code], {
      cwd: checkout,
      env: { DKV_LOG_LEVEL: "error" },
      extendEnv: true,
      stderr: "inherit"
    })
    yield* Effect.mapError(
      Effect.flatMap(Stream.runHead(program.stdout), Effect.fromOption),
      (cause) => new BenchError({ message: `the program in ${checkout} has ended without an answer`, cause })
    )
    const pids = Processes.family(program.pid)
    const startMillis = cpuMillis(pids)
    yield* Effect.sleep(settleMillis)
    const before = cpuMillis(pids)
    yield* Effect.sleep(idleMillis)
    const resident = pids.map((pid) => Processes.mebibytes(pid, "Rss"))
    const anonymous = pids.map((pid) => Processes.mebibytes(pid, "Anonymous"))
    return {
      startMillis,
      idleMillisPerSecond: 1000 * (cpuMillis(pids) - before) / idleMillis,
      residentMebibytes: sum(resident),
      sharedMebibytes: sum(anonymous) + Math.max(...resident.map((size, at) => size - anonymous[at]!))
    } satisfies Figures
  },
  Effect.scoped,
  Effect.mapError(toBenchError)
)

const read = (pid: number, file: string): string => Fs.readFileSync(`/proc/${pid}/${file}`, "latin1")

const sum = (values: ReadonlyArray<number>): number => values.reduce((a, b) => a + b, 0)

/** `stat` counts in steps of 10 ms, and a bare Node needs only three. */
const cpuMillis = (pids: ReadonlyArray<number>): number =>
  sum(
    pids.flatMap((pid) =>
      Fs.readdirSync(`/proc/${pid}/task`).map((thread) => parseInt(read(pid, `task/${thread}/schedstat`)) / 1e6)
    )
  )
