/** Measures one process of `serve` with a continuous backup, over one without. */
import { Effect } from "effect"
import { randomBytes } from "node:crypto"
import * as Limits from "../../Limits.ts"
import { type Options, scaled } from "../../Options.ts"
import type { Row, Series } from "../../Report.ts"
import * as Replicas from "../../serve/Replicas.ts"
import { tenSteps, usual } from "../actors/ServeRows.ts"
import * as Rounds from "../Rounds.ts"
import * as Filling from "../size/Filling.ts"
import * as Site from "./Site.ts"

export const run = Effect.fnUntraced(function*(options: Options) {
  const on = yield* Replicas.start(options, 1, { variables: (yield* Site.newBucket(options)).variables })
  const off = yield* Replicas.start(options, 1)
  const [puts, value] = [scaled(options, Limits.backupCostPuts), randomBytes(Limits.valueBytes)]
  const loads = {
    "workflows of ten steps": ({ measure }: Replicas.Replicas) =>
      measure({ ...usual, ...tenSteps, millis: 1000 * options.seconds }),
    puts: ({ client }: Replicas.Replicas) =>
      Effect.gen(function*() {
        const begun = performance.now()
        yield* Filling.fill(client, { keys: Limits.keys, puts, value, callers: usual.callers })
        return 1000 * puts / (performance.now() - begun)
      })
  }
  const series: Array<Series> = []
  for (const [name, load] of Object.entries(loads)) {
    // The last upload of one turn must not slow the next turn down.
    const measure = (replicas: Replicas.Replicas) => Effect.tap(load(replicas), Effect.sleep(Limits.uploadMillis))
    for (const replicas of [on, off, on, off]) yield* measure(replicas)
    series.push(
      ...yield* Rounds.pair(options, "1/s", {
        first: { name: `${name}, with the backup`, measure: measure(on) },
        second: { name: "the same without", measure: measure(off) }
      })
    )
  }
  return { _tag: "Series", row: "backup-cost", series } satisfies Row
}, Effect.scoped)
