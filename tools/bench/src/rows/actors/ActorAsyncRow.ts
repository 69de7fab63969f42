/** Measures what `async` functions cost over Effect, on the same three runners. The caller has the style of its actors. */
import { Effect } from "effect"
import * as Runners from "../../calls/Runners.ts"
import * as Limits from "../../Limits.ts"
import { type Options, scaled } from "../../Options.ts"
import type { Row, Series } from "../../Report.ts"
import * as Rounds from "../Rounds.ts"

const loads = [
  { name: "calls with async, 100 callers", kind: "call", steps: 1 },
  { name: "steps with async, ten in a workflow, 100 callers", kind: "workflow", steps: 10 }
] as const

export const run = Effect.fnUntraced(function*(options: Options) {
  const { measure } = yield* Runners.start(options)
  const series: Array<Series> = []
  for (const { kind, name, steps } of loads) {
    const load = { kind, steps, actors: Limits.actorEntities, callers: Limits.actorCallers }
    const perSecond = (isAsync: boolean, millis = 1000 * options.seconds) =>
      Effect.map(measure({ ...load, isAsync, millis }), (operations) => steps * operations)
    for (const isAsync of [true, false]) yield* perSecond(isAsync, scaled(options, Limits.actorWarmupMillis))
    const { plain, withEffect } = yield* Rounds.inTurns(options, "1/s", {
      plain: { name, measure: perSecond(true) },
      withEffect: { name: "the same with Effect", measure: perSecond(false) }
    })
    series.push(plain, withEffect, Rounds.ratio("the first over the second", plain, withEffect))
  }
  return { _tag: "Series", row: "actor-async", series } satisfies Row
}, Effect.scoped)
