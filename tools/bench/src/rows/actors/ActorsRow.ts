/** Measures the same program of entities and workflows on dkv, and on Effect's SQL storage with PostgreSQL. */
import { Layout, Records } from "@dkv/runtime/internal"
import { Effect } from "effect"
import { performance } from "node:perf_hooks"
import * as Program from "../../actors/Program.ts"
import * as Systems from "../../actors/Systems.ts"
import type { BenchError } from "../../BenchError.ts"
import { temporaryDirectory } from "../../clusters/Cluster.ts"
import * as DkvCluster from "../../clusters/DkvCluster.ts"
import * as Postgres from "../../clusters/Postgres.ts"
import * as Limits from "../../Limits.ts"
import { type Options, scaled } from "../../Options.ts"
import * as Ports from "../../Ports.ts"
import * as Processes from "../../Processes.ts"
import type { Row, Series } from "../../Report.ts"
import * as Rounds from "../Rounds.ts"

const over = "the first over the second"

/** Each caller goes through the entities. Returns the time of each call, and of all. */
const load = Effect.fnUntraced(function*(call: Systems.Call, callers: number, millis: number) {
  const times: Array<number> = []
  const begun = performance.now()
  let next = 0
  const caller = Effect.gen(function*() {
    for (let at = performance.now(); at < begun + millis; at = performance.now()) {
      yield* call(next++ % Limits.actorEntities)
      times.push(performance.now() - at)
    }
  })
  yield* Effect.replicateEffect(caller, callers, { concurrency: "unbounded", discard: true })
  return { times, millis: performance.now() - begun }
})

const median = (values: ReadonlyArray<number>): number => values.toSorted((a, b) => a - b)[values.length >> 1]!

const compare = Effect.fnUntraced(function*<R>(
  options: Options,
  systems: ReadonlyArray<Systems.System>,
  name: string,
  unit: string,
  measure: (system: Systems.System) => Effect.Effect<number, BenchError, R>
) {
  const { ours, theirs } = yield* Rounds.inTurns(options, unit, {
    ours: { name, measure: measure(systems[0]!) },
    theirs: { name: "the same with PostgreSQL", measure: measure(systems[1]!) }
  })
  return [ours, theirs, Rounds.ratio(over, ours, theirs)]
})

const both = (options: Options) =>
  Effect.andThen(Postgres.check, Effect.all([Systems.onDkv(options), Systems.onPostgres(options)]))

export const run = Effect.fnUntraced(function*(options: Options) {
  const systems = yield* both(options)
  const millis = 1000 * options.seconds
  const series: Array<Series> = []
  const names = {
    message: "persisted messages",
    count: "calls of an actor with state",
    workflow: "workflows of one activity"
  }
  for (const kind of ["message", "count", "workflow"] as const) {
    for (const system of systems) {
      yield* load(system[kind], Limits.actorCallers, scaled(options, Limits.actorWarmupMillis))
    }
    const perSecond = (system: Systems.System) =>
      Effect.map(load(system[kind], Limits.actorCallers, millis), ({ millis, times }) => 1000 * times.length / millis)
    series.push(...yield* compare(options, systems, names[kind], "1/s", perSecond))
    if (kind !== "count") continue
    const alone = ({ count }: Systems.System) => Effect.map(load(count, 1, millis), ({ times }) => median(times))
    series.push(...yield* compare(options, systems, "the same from a single caller, median", "ms", alone))
  }
  // One at a time, because any message makes a runner on PostgreSQL look for due ones.
  series.push(...yield* compare(options, systems, "lateness of a durable sleep", "ms", ({ sleep }) => sleep))
  return { _tag: "Series", row: "actors", series } satisfies Row
}, Effect.scoped)

/** Each round kills another runner. With dkv, its member dies too, and may be the leader. */
export const failover = Effect.fnUntraced(function*(options: Options) {
  const systems = yield* both(options)
  const kills = new Map<Systems.System, number>()
  const measure = Effect.fnUntraced(function*(system: Systems.System) {
    const pids = yield* system.settled
    const at = (kills.get(system) ?? 0) % system.running.length
    kills.set(system, at + 1)
    const { kill, pid } = system.running[at]!
    const entities = pids.flatMap((each, entity) => each === pid ? [entity] : [])
    const begun = performance.now()
    yield* kill
    yield* Effect.forEach(entities, system.message, { concurrency: "unbounded", discard: true })
    const seconds = (performance.now() - begun) / 1000
    yield* system.restart(at)
    return seconds
  })
  const series = yield* compare(
    options,
    systems,
    "from kill -9 of a runner until its entities have answered",
    "s",
    measure
  )
  return { _tag: "Series", row: "actor-failover", series } satisfies Row
}, Effect.scoped)

/** The states and timers are written straight into the store, which is much quicker than through their actors. */
export const memory = Effect.fnUntraced(function*(options: Options) {
  const directory = yield* temporaryDirectory(options.dataDirectory, "actor-memory")
  const { endpoints } = yield* DkvCluster.start(directory)
  const client = yield* Systems.orBenchError(DkvCluster.connect({ endpoints, timeout: "1 minute" }))
  const context = yield* Systems.dkvCaller(endpoints)
  const layout = new Layout.Layout("actors/")
  const deliverAt = Date.now() + 30 * 24 * 3_600_000
  let stored = 0
  const store = (number: number) => {
    const shardId = { group: "default", id: 1 + number % 300 }
    const address = { shardId, entityType: Program.Counter.name, entityId: String(number) }
    const name = { requestId: String(number), address, tag: "send" }
    const envelope = { _tag: "Request", ...name, payload: { name: "Add", input: null }, headers: {} } as const
    return Effect.andThen(
      client.put(layout.state(address), Records.encode({ version: 1, state: 0 })),
      client.put(layout.timer(name, deliverAt + number), Records.encode({ envelope, deliverAt: deliverAt + number }))
    )
  }
  const peakWith = Effect.fnUntraced(function*(count: number) {
    const filler = Effect.whileLoop({ while: () => stored < count, body: () => store(stored++), step: () => {} })
    yield* Systems.orBenchError(
      Effect.replicateEffect(filler, Limits.fillCallers, { concurrency: "unbounded", discard: true })
    )
    const [address] = yield* Ports.freeAddresses(1)
    const runner = yield* Systems.startRunner(directory, "runner", { address: address!, endpoints })
    const add = (entity: number) =>
      Effect.provideContext(Program.Counter.call(String(entity % Limits.actorEntities)).Add(), context)
    const calls = Array.from({ length: 10 * Limits.actorEntities }, (_, at) => at)
    yield* Systems.orBenchError(Effect.forEach(calls, add, { concurrency: Limits.actorCallers, discard: true }))
    return Rounds.series(`peak memory of a runner with ${count} actors and timers`, "MiB", [
      Processes.usage(runner.pid).peakRssBytes / 2 ** 20
    ])
  }, Effect.scoped)
  const few = yield* peakWith(scaled(options, Limits.storedActors / 100))
  const many = yield* peakWith(scaled(options, Limits.storedActors))
  return { _tag: "Series", row: "actor-memory", series: [many, few, Rounds.ratio(over, many, few)] } satisfies Row
}, Effect.scoped)
