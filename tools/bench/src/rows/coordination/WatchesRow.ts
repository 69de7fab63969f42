/**
 * Measures how soon the watchers of a prefix see a put, for dkv and etcd in turns, and what idle watchers of other keys cost
 * the writers of dkv.
 */
import { Client } from "@dkv/client"
import { Watch } from "@dkv/protocol/internal/etcd"
import { Context, Effect, FileSystem, Layer, Schedule, Stream } from "effect"
import { performance } from "node:perf_hooks"
import { fileURLToPath } from "node:url"
import { BenchError, toBenchError } from "../../BenchError.ts"
import * as Cluster from "../../clusters/Cluster.ts"
import * as DkvCluster from "../../clusters/DkvCluster.ts"
import * as EtcdCluster from "../../clusters/EtcdCluster.ts"
import { Histogram } from "../../Histogram.ts"
import { otherWatchers, watchedPutsPerSecond, watchers } from "../../Limits.ts"
import * as EtcdCalls from "../../load/EtcdCalls.ts"
import * as EtcdStore from "../../load/EtcdStore.ts"
import * as SteadyPuts from "../../load/SteadyPuts.ts"
import { type Options, scaled } from "../../Options.ts"
import { Progress } from "../../Progress.ts"
import type { Row } from "../../Report.ts"
import * as Statistics from "../../Statistics.ts"
import * as Table from "../../Table.ts"

const prefix = "watched/"
const program = fileURLToPath(new URL("../../load/watching.ts", import.meta.url))

/** The value of a put is the time at which it was sent. */
const timed = (): Buffer => {
  const bytes = Buffer.alloc(8)
  bytes.writeDoubleBE(performance.now())
  return bytes
}

const delayOf = (value: Uint8Array): number =>
  performance.now() - Buffer.from(value.buffer, value.byteOffset, value.length).readDoubleBE(value.length - 8)

/** Puts at a steady rate, whether the earlier ones have an answer or not. */
const putSteadily = Effect.fnUntraced(function*<E>(
  seconds: number,
  put: (key: string, value: Uint8Array) => Effect.Effect<unknown, E>
) {
  const begun = performance.now()
  for (let at = 0; at < seconds * watchedPutsPerSecond; at++) {
    const wait = begun + at * 1000 / watchedPutsPerSecond - performance.now()
    if (wait > 0) yield* Effect.sleep(wait)
    yield* Effect.forkScoped(Effect.suspend(() => put(`${prefix}${at % 1000}`, timed())))
  }
})

/** A client that begins with the member at this position. */
const clientOf = (endpoints: ReadonlyArray<string>, first: number) =>
  Effect.map(
    Layer.build(Client.layer({ endpoints: [...endpoints.slice(first), ...endpoints.slice(0, first)] })),
    (context) => Context.get(context, Client.Client)
  )

/** Measures with `watch`, which reports each delay, and `put`. The first second does not count. */
const measure = Effect.fnUntraced(function*<E>(
  { seconds, warmupSeconds }: Options,
  system: { readonly record: { current: Histogram }; readonly put: Parameters<typeof putSteadily<E>>[1] }
) {
  const during = Effect.fnUntraced(function*(seconds: number) {
    const histogram = system.record.current = new Histogram()
    const missing = () => Math.ceil(seconds * watchedPutsPerSecond) * watchers - histogram.count
    yield* putSteadily(seconds, system.put)
    yield* Effect.repeat(Effect.sleep("100 millis"), { until: () => missing() <= 0, times: 300 })
    if (missing() !== 0) return yield* new BenchError({ message: `the watchers have missed ${missing()} changes` })
    return histogram
  }, Effect.scoped)
  yield* during(1 + warmupSeconds)
  return yield* during(seconds)
})

const dkv = Effect.fnUntraced(function*(options: Options) {
  const { endpoints } = yield* DkvCluster.start(yield* Cluster.temporaryDirectory(options.dataDirectory, "watches"))
  const record = { current: new Histogram() }
  const watching = yield* clientOf(endpoints, 1)
  for (let at = 0; at < watchers; at++) {
    yield* watching.watch({ prefix }).pipe(
      Stream.runForEach(({ changes }) =>
        Effect.sync(() => {
          for (const change of changes) if (change._tag === "Put") record.current.record(delayOf(change.value))
        })
      ),
      Effect.forkScoped
    )
  }
  yield* Effect.sleep("1 second")
  const writing = yield* clientOf(endpoints, 0)
  return yield* measure(options, { record, put: writing.put })
}, Effect.scoped)

const throughEtcdApi = Effect.fnUntraced(function*(options: Options, system: "dkv" | "etcd") {
  yield* EtcdCluster.version
  const directory = yield* Cluster.temporaryDirectory(options.dataDirectory, "watches")
  const { endpoints } = system === "dkv" ? yield* DkvCluster.start(directory) : yield* EtcdCluster.start(directory)
  const record = { current: new Histogram() }
  const { field } = EtcdCalls
  const watching = yield* EtcdStore.connect(endpoints[1]!)
  const request = { requestUnion: { case: "createRequest" as const, value: EtcdStore.prefixOf(prefix) } }
  yield* watching.streaming(
    Watch.method.watch,
    Stream.concat(Stream.fromArray(Array.from({ length: watchers }, () => request)), Stream.never)
  ).pipe(
    Stream.runForEach(({ events }) =>
      Effect.sync(() => {
        for (const { kv } of events) record.current.record(delayOf(kv!.value))
      })
    ),
    Effect.forkScoped
  )
  yield* Effect.sleep("1 second")
  const writing = yield* EtcdCalls.connect(endpoints[0]!)
  return yield* measure(options, {
    record,
    put: (key, value) =>
      writing.call("/etcdserverpb.KV/Put", Buffer.concat([field(1, Buffer.from(key)), field(2, value)]))
  })
}, Effect.scoped)

/** Puts per second of many callers, without and with the watchers of other keys, in turns. */
const others = Effect.fnUntraced(function*(options: Options) {
  const { dataDirectory, rounds, seconds } = options
  const files = yield* FileSystem.FileSystem
  const directory = yield* Cluster.temporaryDirectory(dataDirectory, "watches")
  const { endpoints } = yield* DkvCluster.start(directory)
  const client = yield* clientOf(endpoints, 1)
  const perSecond = () => SteadyPuts.perSecond(client, seconds)
  const watched = Effect.gen(function*() {
    const logFile = yield* files.makeTempFileScoped({ directory })
    // A process of its own, as in practice, so that the writers do not share their memory with the watches.
    const watchers = yield* Cluster.spawn({
      name: "the program with the watches",
      command: process.execPath,
      args: [program, `${scaled(options, otherWatchers)}`, ...endpoints],
      logFile
    })
    const isReady = Effect.map(files.readFileString(logFile), (log) => log.includes("ready"))
    yield* Effect.raceFirst(
      Effect.repeat(isReady, { until: (ready) => ready, schedule: Schedule.spaced("100 millis") }),
      watchers.exited
    )
    yield* Effect.sleep("1 second")
    return yield* perSecond()
  }).pipe(Effect.scoped)
  for (let at = 0; at < 2; at++) yield* perSecond()
  const ratios: Array<number> = []
  for (let round = 0; round < rounds; round++) {
    // The first of the two alternates.
    const [first, second] = round % 2 === 0 ? [perSecond(), watched] : [watched, perSecond()]
    const one = yield* first
    yield* Effect.sleep("1 second")
    const other = yield* second
    ratios.push(round % 2 === 0 ? other / one : one / other)
  }
  return ratios
}, Effect.scoped)

export const run = Effect.fnUntraced(
  function*(options: Options) {
    const progress = yield* Progress
    const ours: Array<number> = []
    const theirs: Array<number> = []
    const compatible: Array<number> = []
    for (let round = 0; round < options.rounds; round++) {
      const measures = [
        ["dkv", dkv(options), ours],
        ["etcd", throughEtcdApi(options, "etcd"), theirs],
        ["dkv's etcd API", throughEtcdApi(options, "dkv"), compatible]
      ] as const
      for (const [name, measure, results] of round % 2 === 0 ? measures : measures.toReversed()) {
        const histogram = yield* measure
        const delay = histogram.percentile(0.99)
        results.push(delay)
        yield* progress.say(
          `round ${round + 1}: with ${name}, half of the changes arrive in ${
            Table.figure(histogram.percentile(0.5))
          } ms, 99 % in ${Table.figure(delay)} ms`
        )
      }
    }
    const ratios = yield* others(options)
    const rate = `${watchedPutsPerSecond} puts/s, ${watchers} watchers of their prefix`
    return {
      _tag: "Series",
      row: "watches",
      series: [
        { name: `${rate}: from a put to its watchers, p99`, unit: "ms", figure: Statistics.spread(ours) },
        { name: "the same with etcd", unit: "ms", figure: Statistics.spread(theirs) },
        { name: "the first over the second", unit: "times", figure: Statistics.ratios(ours, theirs) },
        { name: "the same through dkv's etcd API", unit: "ms", figure: Statistics.spread(compatible) },
        { name: "that over etcd", unit: "times", figure: Statistics.ratios(compatible, theirs) },
        {
          name: `puts/s with ${scaled(options, otherWatchers)} watchers of other keys, over none`,
          unit: "times",
          figure: Statistics.spread(ratios)
        }
      ]
    } satisfies Row
  },
  Effect.mapError(toBenchError)
)
