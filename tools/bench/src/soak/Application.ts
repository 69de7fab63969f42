/** A long run of three replicas from the built package. One is killed after a third of the time, and later each is restarted. */
import { Monotonic } from "@dkv/protocol"
import { Console, Effect, Schedule, Schema } from "effect"
import { BenchError } from "../BenchError.ts"
import * as Checkout from "../Checkout.ts"
import * as Limits from "../Limits.ts"
import * as Processes from "../Processes.ts"
import { Progress } from "../Progress.ts"
import { orderSteps } from "../serve/Program.ts"
import * as Replicas from "../serve/Replicas.ts"
import * as Statistics from "../Statistics.ts"
import * as Table from "../Table.ts"
import * as Orders from "./Orders.ts"

export interface Options {
  readonly minutes: number
  readonly steps: number
  readonly retentionMinutes: number
  readonly memoryMebibytes: number
  readonly dataDirectory: string
}

/** Fails if a run does not complete, if retention falls behind, or if a replica ends by itself or exceeds its memory. */
export const run = Effect.fnUntraced(function*(options: Options) {
  const progress = yield* Progress
  if (process.platform !== "linux") return yield* new BenchError({ message: "This run needs the /proc of Linux." })
  const millis = 60_000 * options.minutes
  yield* Checkout.build(Checkout.own)
  const replicas = yield* Replicas.start(options, 3, {
    isBuilt: true,
    memory: `${options.memoryMebibytes}MiB`,
    retention: { workflows: 60_000 * options.retentionMinutes }
  })
  const orders = yield* Orders.make(replicas.app, options.steps)
  const { tally } = orders
  let peak = 0

  const memory = (): ReadonlyArray<number> => replicas.processes.map(({ pid }) => residentMebibytes(pid))
  const measure = Effect.sync(() => peak = Math.max(peak, ...memory()))
  const report = Effect.gen(function*() {
    const sizes = yield* Effect.forEach(replicas.endpoints, sizesOf, { concurrency: "unbounded" })
    const { max, median } = Statistics.spread(tally.millis.splice(0))
    yield* progress.say(
      `${tally.completed} of ${tally.started} runs, in ${Table.figure(median)} ms (at most ${Table.figure(max)}). ` +
        `MiB: memory ${row(memory())}, store ${row(sizes.map(({ store }) => store))}, ` +
        `disk ${row(sizes.map(({ disk }) => disk))}`
    )
  })
  yield* Effect.forkScoped(Effect.repeat(measure, Schedule.spaced(Limits.soakScrapeMillisMin)))
  yield* Effect.forkScoped(Effect.schedule(report, Schedule.fixed(millis / Limits.soakLines)))
  yield* Effect.raceFirst(orders.run, faults(replicas, millis))
  yield* Effect.timeoutOption(orders.ended, Limits.soakDrainMillis)

  const kept = yield* replicas.client.count({ prefix: "actors/ended/" })
  const keptMax = (options.retentionMinutes + 1) * 60 * options.steps / orderSteps
  const message = `${tally.completed} of ${tally.started} runs have completed, and ${kept} are still stored. ` +
    `A replica took at most ${Math.round(peak)} of its ${options.memoryMebibytes} MiB.`
  if (tally.completed === tally.started && kept <= keptMax && peak <= options.memoryMebibytes) {
    return yield* Console.log(message)
  }
  return yield* new BenchError({ message: [message, ...tally.errors.slice(0, 1)].join(" ") })
}, Effect.scoped)

const faults = Effect.fnUntraced(function*({ processes, startAgain }: Replicas.Replicas, millis: number) {
  const progress = yield* Progress
  const now = yield* Monotonic.reader
  const begunAt = now()
  const runUntil = (share: number) =>
    Effect.timeoutOption(Effect.raceAllFirst(processes.map(({ exited }) => exited)), begunAt + share * millis - now())
  yield* runUntil(1 / 3)
  const killed = processes[0]!
  yield* progress.say(`kill ${killed.name}`)
  for (const pid of Processes.family(killed.pid)) process.kill(pid, "SIGKILL")
  yield* Effect.sleep(Limits.soakDownMillis)
  yield* startAgain([0])
  yield* progress.say(`${killed.name} has its shards again`)
  yield* runUntil(0.6)
  for (const [at, { name, stop }] of processes.entries()) {
    yield* progress.say(`deploy ${name}`)
    yield* stop
    yield* progress.say(`${name} has stopped`)
    yield* startAgain([at])
  }
  yield* progress.say("the deploy is over")
  yield* runUntil(1)
})

/** A member that is down has no sizes. */
const sizesOf = (endpoint: string): Effect.Effect<Record<"store" | "disk", number>> =>
  Effect.tryPromise((signal) => fetch(`http://${endpoint}/v1/status`, { signal }).then((reply) => reply.json())).pipe(
    Effect.flatMap(Schema.decodeUnknownEffect(Schema.Struct({ diskBytes: Schema.Finite, spaceBytes: Schema.Finite }))),
    Effect.map(({ diskBytes, spaceBytes }) => ({ store: spaceBytes / 2 ** 20, disk: diskBytes / 2 ** 20 })),
    Effect.timeout(Limits.soakFaultMillis),
    Effect.orElseSucceed(() => ({ store: NaN, disk: NaN }))
  )

/** The sum of the program and its member, so the files of Node count twice. */
const residentMebibytes = (pid: number): number =>
  Processes.family(pid).reduce((sum, one) => sum + (Processes.mebibytes(one, "Rss") || 0), 0)

const row = (values: ReadonlyArray<number>): string => values.map((value) => Math.round(value) || "-").join(" ")
