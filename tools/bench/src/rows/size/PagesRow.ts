/**
 * Measures the time for one page of a long list, with and without the count of the range, for dkv and etcd in turns.
 * Kubernetes needs the count with each page, and reads all pages at the revision of the first one.
 */
import { Effect, Schedule } from "effect"
import { performance } from "node:perf_hooks"
import { BenchError, toBenchError } from "../../BenchError.ts"
import { temporaryDirectory } from "../../clusters/Cluster.ts"
import * as DkvCluster from "../../clusters/DkvCluster.ts"
import * as EtcdCluster from "../../clusters/EtcdCluster.ts"
import * as Limits from "../../Limits.ts"
import * as EtcdCalls from "../../load/EtcdCalls.ts"
import * as Lists from "../../load/Lists.ts"
import { type Options, scaled } from "../../Options.ts"
import type { Row } from "../../Report.ts"
import * as Statistics from "../../Statistics.ts"
import { keyOf } from "./Filling.ts"
import * as Rounds from "../Rounds.ts"

const sizesOf = (options: Options) => ({
  keys: scaled(options, Limits.listedKeys),
  limit: scaled(options, Limits.pageKeys)
})

const fill = (options: Options, lists: Lists.Lists) =>
  Effect.forEach(Array.from({ length: sizesOf(options).keys }, (_, at) => keyOf(at)), lists.put, {
    concurrency: Limits.listFillCallers,
    discard: true
  }).pipe(Effect.timeout(Limits.countedMillis))

/** Reads the first pages in turn, at least one. Returns the median time of those that ended after the warm-up. */
const millisOfPage = Effect.fnUntraced(function*(
  options: Options,
  lists: Lists.Lists,
  { count, revision }: Pick<Lists.PageRequest, "count" | "revision">
) {
  const { keys, limit } = sizesOf(options)
  const pages = Math.min(Limits.measuredPages, Math.floor(keys / limit))
  const begin = performance.now() + 1000 * options.warmupSeconds
  const millis: Array<number> = []
  for (let at = 0; millis.length === 0 || performance.now() < begin + 1000 * options.seconds; at++) {
    const first = at % pages * limit
    const begun = performance.now()
    const page = yield* lists.page({ from: keyOf(first), to: keyOf(keys), limit, count, revision })
    const ended = performance.now()
    if (ended >= begin) millis.push(ended - begun)
    if (page.keys !== limit || (count && page.count !== keys - first)) {
      return yield* new BenchError({
        message: `a page has ${page.keys} of ${page.count} keys, but should have ${limit} of ${keys - first}`
      })
    }
  }
  return Statistics.median(millis)!
})

/** The same at the revision of a first page, while keys all over the range are overwritten. */
const millisDuringWrites = Effect.fnUntraced(function*(options: Options, lists: Lists.Lists) {
  const { keys, limit } = sizesOf(options)
  const { revision } = yield* lists.page({ from: keyOf(0), to: keyOf(keys), limit, count: false, revision: undefined })
  let puts = 0
  const put = Effect.suspend(() => lists.put(keyOf(puts++ * Limits.scatterStep % keys)))
  const writer = Effect.repeat(put, Schedule.fixed(1000 * Limits.listWriters / Limits.listPutsPerSecond))
  yield* put
  return yield* Effect.raceFirst(
    Effect.andThen(Effect.all(Array.from({ length: Limits.listWriters }, () => writer), all), Effect.never),
    millisOfPage(options, lists, { count: true, revision })
  )
})

const all = { concurrency: "unbounded" } as const

export const run = Effect.fnUntraced(
  function*(options: Options) {
    yield* EtcdCluster.version
    const ours = yield* DkvCluster.start(yield* temporaryDirectory(options.dataDirectory, "pages"))
    const theirs = yield* EtcdCluster.start(yield* temporaryDirectory(options.dataDirectory, "pages"))
    const dkv = Lists.ofDkv(yield* DkvCluster.connect({ endpoints: ours.endpoints }))
    const etcd = Lists.ofEtcd(yield* EtcdCalls.connect(theirs.endpoints[0]!))
    yield* fill(options, dkv)
    yield* fill(options, etcd)
    yield* Effect.sleep(scaled(options, Limits.restMillis))
    const present = (lists: Lists.Lists, count: boolean) => millisOfPage(options, lists, { count, revision: undefined })
    const { counted, old, oldOfEtcd, ofEtcd, plain } = yield* Rounds.inTurns(options, "ms", {
      plain: { name: "without the count", measure: present(dkv, false) },
      counted: { name: "with the count", measure: present(dkv, true) },
      ofEtcd: { name: "etcd, with the count", measure: present(etcd, true) },
      old: { name: "with the count, at an old revision during writes", measure: millisDuringWrites(options, dkv) },
      oldOfEtcd: { name: "etcd, at an old revision during writes", measure: millisDuringWrites(options, etcd) }
    })
    const { keys, limit } = sizesOf(options)
    return {
      _tag: "Series",
      row: `a page of ${limit} out of ${keys} keys`,
      series: [
        plain,
        counted,
        ofEtcd,
        Rounds.ratio("with the count, over without", counted, plain),
        Rounds.ratio("with the count, over etcd", counted, ofEtcd),
        old,
        oldOfEtcd,
        Rounds.ratio("at an old revision, over without the count", old, plain),
        Rounds.ratio("at an old revision, over etcd", old, oldOfEtcd)
      ]
    } satisfies Row
  },
  Effect.scoped,
  Effect.mapError(toBenchError)
)
