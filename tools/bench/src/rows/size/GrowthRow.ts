/** Measures what a put costs in a store with many keys, over what it costs in one with few. */
import { Client } from "@dkv/client"
import { Effect } from "effect"
import { performance } from "node:perf_hooks"
import { toBenchError } from "../../BenchError.ts"
import { temporaryDirectory } from "../../clusters/Cluster.ts"
import * as DkvCluster from "../../clusters/DkvCluster.ts"
import {
  fillCallers,
  grownKeys,
  grownPuts,
  grownPutsOfOne,
  grownValueBytes,
  keys as fewKeys,
  restMillis,
  scatterStep
} from "../../Limits.ts"
import type { Options } from "../../Options.ts"
import { Progress } from "../../Progress.ts"
import type { Row } from "../../Report.ts"
import * as Statistics from "../../Statistics.ts"
import * as Table from "../../Table.ts"
import * as Filling from "./Filling.ts"

export const run = Effect.fnUntraced(
  function*(options: Options) {
    const progress = yield* Progress
    const cluster = yield* DkvCluster.start(yield* temporaryDirectory(options.dataDirectory, "growth"))
    const value = crypto.getRandomValues(new Uint8Array(grownValueBytes))
    const [few, many] = yield* Effect.gen(function*() {
      const client = yield* Client.Client
      /** Microseconds for each put on one of the keys, in no order. */
      const cost = Effect.fnUntraced(function*(keys: number, callers: number, puts: number) {
        yield* Effect.sleep(restMillis)
        const begun = performance.now()
        yield* Filling.fill(client, { keys, puts, value, step: scatterStep, callers })
        const micros = 1000 * (performance.now() - begun) / puts
        yield* progress.say(`${callers} callers, ${keys} keys: a put takes ${Table.figure(micros)} µs`)
        return micros
      })
      const costs = Effect.fnUntraced(function*(keys: number) {
        return { ofMany: yield* cost(keys, fillCallers, grownPuts), ofOne: yield* cost(keys, 1, grownPutsOfOne) }
      })
      yield* Filling.fill(client, { keys: fewKeys, puts: grownPuts, value })
      const few = yield* costs(fewKeys)
      yield* Filling.fill(client, { keys: grownKeys, puts: grownKeys, value })
      return [few, yield* costs(grownKeys)] as const
    }).pipe(Effect.provide(Client.layer({ endpoints: cluster.endpoints })))
    const compare = (callers: string, few: number, many: number) => [
      { name: `${callers}, ${fewKeys} keys`, unit: "µs", figure: Statistics.spread([few]) },
      { name: `${callers}, ${grownKeys} keys`, unit: "µs", figure: Statistics.spread([many]) },
      { name: `${callers}, the second over the first`, unit: "times", figure: Statistics.spread([many / few]) }
    ]
    return {
      _tag: "Series",
      row: `time for a put of ${grownValueBytes} B, on all keys in no order`,
      series: [
        ...compare(`${fillCallers} callers`, few.ofMany, many.ofMany),
        ...compare("one caller", few.ofOne, many.ofOne)
      ]
    } satisfies Row
  },
  Effect.scoped,
  Effect.mapError(toBenchError)
)
