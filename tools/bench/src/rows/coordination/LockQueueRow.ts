/** Measures the CPU time of the members for one turn of a lock: with few and many waiters, and after long use. */
import { Client, Lock } from "@dkv/client"
import { Effect } from "effect"
import { toBenchError } from "../../BenchError.ts"
import { type Cluster, cpuSecondsOf, temporaryDirectory } from "../../clusters/Cluster.ts"
import * as DkvCluster from "../../clusters/DkvCluster.ts"
import * as Limits from "../../Limits.ts"
import { type Options, scaled } from "../../Options.ts"
import { Progress } from "../../Progress.ts"
import type { Row } from "../../Report.ts"
import * as Table from "../../Table.ts"
import * as Rounds from "../Rounds.ts"

interface Cost {
  /** CPU time of all members for a turn. If there was no turn, it is the whole time. */
  readonly millis: number
  /** Turns that failed, or did not come within the time limit. */
  readonly missing: number
}

/** `waiters` ask for the lock at once, and each gives it back at once. That is repeated until there were `turns`. */
const costOf = Effect.fnUntraced(
  function*(options: Options, cluster: Cluster, name: string, waiters: number, turns: number) {
    const progress = yield* Progress
    const waves = Math.ceil(turns / waiters)
    let done = 0
    let trouble = "the time was up"
    const turn = Lock.withLock(name, Effect.sync(() => done++), { ttl: Limits.queueLeaseMillis }).pipe(
      Effect.catch(({ message }) => Effect.sync(() => void (trouble = message)))
    )
    const wave = Effect.all(Array.from({ length: waiters }, () => turn), { concurrency: "unbounded", discard: true })
    const before = cpuSecondsOf(cluster)
    const figures = Effect.sync((): Cost => ({
      millis: 1000 * (cpuSecondsOf(cluster) - before) / Math.max(1, done),
      missing: waves * waiters - done
    }))
    // The figures are taken before the remaining waiters leave the queue.
    const cost = yield* Effect.raceFirst(
      Effect.andThen(Effect.repeat(wave, { times: waves - 1 }), figures),
      Effect.delay(figures, Limits.queueTimeFactor * 1000 * options.seconds)
    )
    yield* progress.say(
      `${name}, ${waiters} waiters: ${Table.figure(cost.millis)} ms for a turn` +
        (cost.missing === 0 ? "" : `, ${cost.missing} turns are missing (${trouble})`)
    )
    return cost
  }
)

/** Leaves what so many turns leave: deleted keys with random names. Real turns come one by one, and could take an hour. */
const wear = Effect.fnUntraced(function*(name: string, turns: number) {
  const client = yield* Client.Client
  const keys = Array.from({ length: turns }, () => `${name}/${Math.floor(Math.random() * 2 ** 52).toString(16)}`)
  yield* Effect.forEach(keys, (key) => Effect.andThen(client.put(key, ""), client.delete(key)), {
    concurrency: Limits.warmupCallers,
    discard: true
  })
})

const sizesOf = (options: Options) => ({
  few: scaled(options, Limits.fewWaiters),
  many: scaled(options, Limits.manyWaiters),
  earlier: scaled(options, Limits.earlierTurns),
  turns: scaled(options, Limits.rivalTurns)
})

/** Each round has a new cluster, and the long queue comes last, because it may leave the members overloaded. */
const round = Effect.fnUntraced(function*(options: Options, isReversed: boolean) {
  const cluster = yield* DkvCluster.start(yield* temporaryDirectory(options.dataDirectory, "lock-queue"))
  const { earlier, few, many, turns } = sizesOf(options)
  const withRivals = (name: string) => costOf(options, cluster, name, Limits.lockRivals, turns)
  return yield* Effect.gen(function*() {
    yield* wear("worn", earlier)
    yield* costOf(options, cluster, "warm-up", few, many)
    yield* withRivals("warm-up-2")
    const first = yield* withRivals(isReversed ? "worn" : "new")
    const second = yield* withRivals(isReversed ? "new" : "worn")
    return {
      fresh: isReversed ? second : first,
      worn: isReversed ? first : second,
      few: yield* costOf(options, cluster, "few", few, many),
      many: yield* costOf(options, cluster, "many", many, many)
    }
  }).pipe(Effect.provide(Client.layer({ endpoints: cluster.endpoints })))
}, Effect.scoped)

export const run = Effect.fnUntraced(function*(options: Options) {
  const rounds = yield* Effect.forEach(Array.from({ length: options.rounds }), (_, at) => round(options, at % 2 === 1))
  const sizes = sizesOf(options)
  const series = (name: string, kind: keyof (typeof rounds)[number]) =>
    Rounds.series(name, "ms", rounds.map((costs) => costs[kind].millis))
  const few = series(`${sizes.few} waiters`, "few")
  const many = series(`${sizes.many} waiters`, "many")
  const fresh = series(`${Limits.lockRivals} rivals, a new lock`, "fresh")
  const worn = series(`${Limits.lockRivals} rivals, after ${sizes.earlier} turns`, "worn")
  const missing = rounds.map((costs) => Object.values(costs).reduce((sum, { missing }) => sum + missing, 0))
  return {
    _tag: "Series",
    row: "CPU time of the members for a turn of a lock",
    series: [
      few,
      many,
      Rounds.ratio("many waiters over few", many, few),
      fresh,
      worn,
      Rounds.ratio("a worn lock over a new one", worn, fresh),
      Rounds.series("turns that failed or did not come in time", "turns", missing)
    ]
  } satisfies Row
}, Effect.mapError(toBenchError))
