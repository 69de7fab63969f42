/** Measures the CPU time of the members for a put with a large and a small lease, by a user who is not root. */
import { KeyBounds } from "@dkv/protocol"
import { Effect } from "effect"
import { performance } from "node:perf_hooks"
import { toBenchError } from "../../BenchError.ts"
import { cpuSecondsOf, temporaryDirectory } from "../../clusters/Cluster.ts"
import * as DkvCluster from "../../clusters/DkvCluster.ts"
import * as Users from "../../clusters/Users.ts"
import { drainMillis, largeLeaseKeys, smallLeaseKeys, warmupCallers, warmupMillis } from "../../Limits.ts"
import { value } from "../../load/Workload.ts"
import { type Options, scaled } from "../../Options.ts"
import type { Row } from "../../Report.ts"
import * as Rounds from "../Rounds.ts"

const prefix = "leased/"

export const run = Effect.fnUntraced(
  function*(options: Options) {
    const cluster = yield* DkvCluster.start(yield* temporaryDirectory(options.dataDirectory, "leased-puts"))
    const { endpoints } = cluster
    yield* Users.enable(endpoints, KeyBounds.ofPrefix(Buffer.from(prefix)))
    const root = yield* DkvCluster.connect({ endpoints, login: Users.root, timeout: drainMillis })
    const writer = yield* DkvCluster.connect({ endpoints, login: Users.writer, timeout: drainMillis })

    /** Makes a lease with so many keys, and a measurement that overwrites the first of them. */
    const kindOf = Effect.fnUntraced(function*(keys: number) {
      const { id: lease } = yield* writer.grantLease("24 hours")
      const names = Array.from({ length: keys }, (_, at) => `${prefix}${lease}/${at}`)
      yield* Effect.forEach(names, (name) => root.put(name, value, { lease }), {
        concurrency: warmupCallers,
        discard: true
      })
      const microsOfPut = Effect.fnUntraced(function*(millis: number) {
        const end = performance.now() + millis
        const before = cpuSecondsOf(cluster)
        let puts = 0
        const caller = Effect.whileLoop({
          while: () => performance.now() < end,
          body: () => writer.put(names[puts++ % smallLeaseKeys]!, value, { lease }),
          step: () => {}
        })
        yield* Effect.all(Array.from({ length: warmupCallers }, () => caller), {
          concurrency: "unbounded",
          discard: true
        })
        return 1e6 * (cpuSecondsOf(cluster) - before) / puts
      })
      yield* microsOfPut(scaled(options, warmupMillis.txn))
      return {
        name: `a lease with ${keys} keys`,
        measure: Effect.andThen(microsOfPut(1000 * options.warmupSeconds), microsOfPut(1000 * options.seconds))
      }
    })

    const { large, small } = yield* Rounds.inTurns(options, "µs", {
      small: yield* kindOf(smallLeaseKeys),
      large: yield* kindOf(Math.max(smallLeaseKeys, scaled(options, largeLeaseKeys)))
    })
    return {
      _tag: "Series",
      row: `CPU time of the members for a put by a user who is not root, ${warmupCallers} callers`,
      series: [small, large, Rounds.ratio("the second over the first", large, small)]
    } satisfies Row
  },
  Effect.scoped,
  Effect.mapError(toBenchError)
)
