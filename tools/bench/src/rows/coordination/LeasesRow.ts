/** Measures what many leases cost the members while each is renewed again and again. */
import { Client } from "@dkv/client"
import { Effect } from "effect"
import { performance } from "node:perf_hooks"
import { toBenchError } from "../../BenchError.ts"
import { temporaryDirectory } from "../../clusters/Cluster.ts"
import * as DkvCluster from "../../clusters/DkvCluster.ts"
import { fillCallers, leases, leaseMillis, leaseRenewMillis, leaseRounds } from "../../Limits.ts"
import type { Options } from "../../Options.ts"
import * as Processes from "../../Processes.ts"
import { Progress } from "../../Progress.ts"
import type { Row } from "../../Report.ts"
import * as Statistics from "../../Statistics.ts"

export const run = Effect.fnUntraced(
  function*(options: Options) {
    const progress = yield* Progress
    const cluster = yield* DkvCluster.start(yield* temporaryDirectory(options.dataDirectory, "leases"))
    const shares = yield* Effect.gen(function*() {
      const client = yield* Client.Client
      const ids = yield* Effect.forEach(
        Array.from({ length: leases }, (_, at) => at + 1),
        (id) => Effect.as(client.grantLease(leaseMillis, { id }), id),
        { concurrency: fillCallers }
      )
      yield* progress.say(`${leases} leases are there`)
      /** Renews each lease once, spread evenly over the time. */
      const renewAll = Effect.forEach(
        ids,
        (id) => Effect.andThen(Effect.sleep(leaseRenewMillis * id / leases), client.renewLease(id)),
        {
          concurrency: "unbounded",
          discard: true
        }
      )
      yield* renewAll
      const before = cluster.members.map(({ pid }) => Processes.usage(pid).cpuSeconds)
      const begun = performance.now()
      for (let round = 0; round < leaseRounds; round++) yield* renewAll
      const seconds = (performance.now() - begun) / 1000
      return cluster.members.map(({ pid }, at) => 100 * (Processes.usage(pid).cpuSeconds - before[at]!) / seconds)
    }).pipe(Effect.provide(Client.layer({ endpoints: cluster.endpoints })))
    return {
      _tag: "Series",
      row: `${leases} leases, each renewed every ${leaseRenewMillis / 1000} s`,
      series: shares.map((share, at) => ({
        name: at === 0 ? "share of one core, leader" : "share of one core, follower",
        unit: "%",
        figure: Statistics.spread([share])
      }))
    } satisfies Row
  },
  Effect.scoped,
  Effect.mapError(toBenchError)
)
