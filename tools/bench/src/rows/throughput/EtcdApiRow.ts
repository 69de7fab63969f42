/** Measures the etcd API of dkv beside etcd, or beside the baseline, with one client for both. */
import { Effect } from "effect"
import { BenchError } from "../../BenchError.ts"
import { temporaryDirectory } from "../../clusters/Cluster.ts"
import * as DkvCluster from "../../clusters/DkvCluster.ts"
import * as EtcdCluster from "../../clusters/EtcdCluster.ts"
import { keys, warmupMillis } from "../../Limits.ts"
import type { Driver } from "../../load/Driver.ts"
import * as EtcdApiDriver from "../../load/EtcdApiDriver.ts"
import { measure } from "../../load/Measure.ts"
import { type Options, scaled } from "../../Options.ts"
import type { Row, Series } from "../../Report.ts"
import * as Rounds from "../Rounds.ts"

const names = { put: "puts", get: "ranges of one key", update: "transactions of Kubernetes' shape" } as const

export const run = Effect.fnUntraced(function*(options: Options) {
  const { baseline } = options
  if (baseline === undefined) yield* EtcdCluster.version
  const directory = yield* temporaryDirectory(options.dataDirectory, "etcd-api")
  const dkv = EtcdApiDriver.make((yield* DkvCluster.start(directory)).endpoints)
  const other = baseline === undefined
    ? yield* EtcdCluster.start(directory)
    : yield* DkvCluster.start(yield* temporaryDirectory(directory, "baseline"), undefined, baseline)
  const rival = EtcdApiDriver.make(other.endpoints)
  const perSecond = (
    driver: Driver<EtcdApiDriver.Operation>,
    operation: Exclude<EtcdApiDriver.Operation, "txn">,
    callers: number,
    more?: { readonly measureMillis: number; readonly callsMax?: number }
  ) =>
    measure(driver, {
      operation,
      callers,
      connections: 1,
      warmupMillis: 1000 * options.warmupSeconds,
      measureMillis: 1000 * options.seconds,
      pids: [],
      ...more
    }).pipe(Effect.mapBoth({
      onSuccess: ({ perSecond }) => perSecond,
      onFailure: (cause) => new BenchError({ message: `${names[operation]} failed: ${cause.message}`, cause })
    }))
  // Each of these callers has one key, so all keys are written.
  for (const driver of [dkv, rival]) yield* perSecond(driver, "put", keys, { measureMillis: 0, callsMax: keys })
  const series: Array<Series> = []
  for (const operation of ["put", "get", "update"] as const) {
    for (const driver of [dkv, rival]) {
      yield* perSecond(driver, operation, 100, { measureMillis: scaled(options, warmupMillis.put) })
    }
    for (const callers of [100, 1000]) {
      const { ours, theirs } = yield* Rounds.inTurns(options, "1/s", {
        ours: { name: `${names[operation]}, ${callers} callers`, measure: perSecond(dkv, operation, callers) },
        theirs: { name: `the same with ${baseline ?? "etcd"}`, measure: perSecond(rival, operation, callers) }
      })
      series.push(ours, theirs, Rounds.ratio("the first over the second", ours, theirs))
    }
  }
  return { _tag: "Series", row: "etcd-api", series } satisfies Row
}, Effect.scoped)
