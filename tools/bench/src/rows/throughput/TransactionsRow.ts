/** Measures the transactions that real programs make, over plain puts on the same cluster. */
import { Effect } from "effect"
import { temporaryDirectory } from "../../clusters/Cluster.ts"
import * as DkvCluster from "../../clusters/DkvCluster.ts"
import { transactionCallers, warmupMillis } from "../../Limits.ts"
import * as Generator from "../../load/Generator.ts"
import type { DkvOperation } from "../../load/Workload.ts"
import { type Options, scaled } from "../../Options.ts"
import type { Row } from "../../Report.ts"
import * as Rounds from "../Rounds.ts"

export const run = Effect.fnUntraced(function*(options: Options) {
  const { dkvClients, etcdClient } = options
  const directory = yield* temporaryDirectory(options.dataDirectory, "transactions")
  const { endpoints } = yield* DkvCluster.start(directory)
  const generator = yield* Generator.start(
    { system: "dkv", endpoints, dkvClients, etcdClient },
    `${directory}/generator.log`
  )
  const callers = scaled(options, transactionCallers)
  const perSecond = (operation: DkvOperation, measureMillis = 1000 * options.seconds) =>
    Effect.map(
      generator.measure({
        operation,
        callers,
        connections: 1,
        warmupMillis: 1000 * options.warmupSeconds,
        measureMillis,
        pids: []
      }),
      ({ perSecond }) => perSecond
    )
  for (const operation of ["put", "update", "clear"] as const) {
    yield* perSecond(operation, scaled(options, warmupMillis.txn))
  }
  const { clear, put, update } = yield* Rounds.inTurns(options, "1/s", {
    put: { name: "puts", measure: perSecond("put") },
    update: { name: "transactions of Kubernetes' shape", measure: perSecond("update") },
    clear: { name: "transactions with a put and a delete of a new small range", measure: perSecond("clear") }
  })
  return {
    _tag: "Series",
    row: `${callers} callers`,
    series: [put, update, Rounds.ratio("over puts", update, put), clear, Rounds.ratio("over puts", clear, put)]
  } satisfies Row
}, Effect.scoped)
