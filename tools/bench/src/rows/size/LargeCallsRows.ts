/** Measures the CPU time of the members for calls that touch many keys, through etcd's API. */
import { KeyBounds } from "@dkv/protocol"
import { KV, Lease } from "@dkv/protocol/internal/etcd"
import { Array as Arr, Effect } from "effect"
import { BenchError, toBenchError } from "../../BenchError.ts"
import { type Cluster, cpuSecondsOf, temporaryDirectory } from "../../clusters/Cluster.ts"
import * as DkvCluster from "../../clusters/DkvCluster.ts"
import * as EtcdCluster from "../../clusters/EtcdCluster.ts"
import { restMillis } from "../../Limits.ts"
import { connect, type EtcdStore, prefixOf } from "../../load/EtcdStore.ts"
import { type Options, scaled } from "../../Options.ts"
import type { Row } from "../../Report.ts"
import { keyOf } from "./Filling.ts"
import * as Rounds from "../Rounds.ts"

const all = prefixOf("key/")

const cpuOf = Effect.fnUntraced(
  function*<E, R>(options: Options, cluster: Cluster, work: Effect.Effect<unknown, E, R>) {
    yield* Effect.sleep(scaled(options, restMillis))
    const before = cpuSecondsOf(cluster)
    yield* work
    return cpuSecondsOf(cluster) - before
  }
)

/** `prepare` returns the measurement of one cluster. */
const besideEtcd = Effect.fnUntraced(function*<E, E2>(
  options: Options,
  row: string,
  prepare: (store: EtcdStore, cluster: Cluster) => Effect.Effect<Effect.Effect<number, E>, E2>
) {
  yield* EtcdCluster.version
  const directory = yield* temporaryDirectory(options.dataDirectory, "large")
  const kindOf = Effect.fnUntraced(function*(cluster: Cluster) {
    return {
      name: `CPU time of ${cluster.system}`,
      measure: yield* prepare(yield* connect(cluster.endpoints[0]!), cluster)
    }
  })
  const { dkv, etcd } = yield* Rounds.inTurns(options, "s", {
    dkv: yield* kindOf(yield* DkvCluster.start(directory)),
    etcd: yield* kindOf(yield* EtcdCluster.start(directory))
  })
  return {
    _tag: "Series",
    row,
    series: [dkv, etcd, Rounds.ratio("the first over the second", dkv, etcd)]
  } satisfies Row
}, Effect.scoped)

export const list = (options: Options) => {
  const [keys, limit] = [scaled(options, 200_000), BigInt(scaled(options, 10_000))]
  const read = Effect.fnUntraced(function*({ unary }: EtcdStore) {
    let page = yield* unary(KV.method.range, { ...all, limit })
    const { revision } = page.header!
    let found = page.kvs.length
    for (; page.more; found += page.kvs.length) {
      page = yield* unary(KV.method.range, { ...all, key: KeyBounds.successor(page.kvs.at(-1)!.key), limit, revision })
    }
    if (found !== keys) return yield* new BenchError({ message: `a list has ${found} of ${keys} keys` })
  })
  return besideEtcd(
    options,
    `a list of ${keys} values of 4 kB in pages of ${limit}`,
    (store, cluster) => Effect.as(store.fill(Arr.makeBy(keys, keyOf), 4096), cpuOf(options, cluster, read(store)))
  ).pipe(Effect.mapError(toBenchError))
}

export const leaseEnd = (options: Options) => {
  const keys = scaled(options, 70_000)
  return besideEtcd(
    options,
    `the end of a lease of ${keys} keys, with a watcher of previous keys`,
    ({ fill, receive, unary }, cluster) =>
      Effect.succeed(Effect.gen(function*() {
        const { ID } = yield* unary(Lease.method.leaseGrant, { TTL: 3600n })
        yield* fill(Arr.makeBy(keys, keyOf), 100, { lease: ID })
        // etcd may report a timeout, and carry it out all the same. The events tell.
        const revoke = Effect.catchIf(
          unary(Lease.method.leaseRevoke, { ID }),
          ({ message }) => /timed out|deadline/.test(message),
          () => Effect.void
        )
        return yield* cpuOf(options, cluster, receive(keys, { ...all, prevKv: true }, revoke))
      }))
  ).pipe(Effect.mapError(toBenchError))
}

/** One key, which the index shows to be quiet, and a prefix with so many changed keys that the history has to be read. */
export const returningWatchers = Effect.fnUntraced(
  function*(options: Options) {
    const cluster = yield* DkvCluster.start(yield* temporaryDirectory(options.dataDirectory, "watchers"))
    const stores = yield* Effect.replicateEffect(connect(cluster.endpoints[0]!), 100)
    const { fill, revision } = stores[0]!
    const startRevision = (yield* revision) + 1n
    const changes = scaled(options, 20_000)
    yield* fill(Arr.makeBy(changes, (at) => keyOf(at % 1000)), 2000, { each: 10 })
    yield* fill(["quiet", ...Arr.makeBy(150, (at) => `some/${at}`)], 10)
    const repeats = scaled(options, 20)
    const kindOf = (watchers: number, prefix: string, name: string) => {
      const once = Effect.forEach(
        stores.slice(0, watchers),
        ({ receive }) => receive(1, { ...prefixOf(prefix), startRevision }),
        { concurrency: "unbounded" }
      )
      return {
        name,
        measure: Effect.map(
          cpuOf(options, cluster, Effect.replicateEffect(once, repeats)),
          (seconds) => 1000 * seconds / repeats
        )
      }
    }
    const { many, manyScans, one, oneScan } = yield* Rounds.inTurns(options, "ms", {
      one: kindOf(1, "quiet", "one watcher of a quiet key"),
      many: kindOf(100, "quiet", "100 of them"),
      oneScan: kindOf(1, "some/", "one watcher that reads the history"),
      manyScans: kindOf(100, "some/", "100 of those")
    })
    return {
      _tag: "Series",
      row: `CPU time for watchers that return after ${changes} changes of 2 kB`,
      series: [
        one,
        many,
        Rounds.ratio("100 over one", many, one),
        oneScan,
        manyScans,
        Rounds.ratio("100 over one", manyScans, oneScan)
      ]
    } satisfies Row
  },
  Effect.scoped,
  Effect.mapError(toBenchError)
)
