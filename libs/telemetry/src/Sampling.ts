/** Gauges whose values take time to read. They are read in the background, and a scrape shows the last value. */
import { Periodic } from "@dkv/base"
import { Effect } from "effect"
import type { Scope } from "effect"
import * as Metrics from "./Metrics.ts"

/** The same name and labels must always come with the same help. */
export type SetGauge = (name: string, help: string, value: number, labels?: Metrics.Labels) => void

/**
 * Runs `sample` at once, and then with a pause of `pauseMillis`, until the scope closes. A gauge appears with its first value.
 * If `sample` fails, the gauges keep their values, and the first failure in a row is logged with `what`.
 */
export const every = Effect.fnUntraced(function*<E>(
  pauseMillis: number,
  what: string,
  sample: (set: SetGauge) => Effect.Effect<void, E>
): Effect.fn.Return<void, never, Scope.Scope> {
  const publish = yield* Metrics.publisher
  const values = new Map<string, number>()
  const set: SetGauge = (name, help, value, labels) => {
    const key = JSON.stringify([name, labels])
    if (!values.has(key)) publish.gauge(name, help, () => values.get(key)!, labels)
    values.set(key, value)
  }
  let isFailing = false
  const once = Effect.matchEffect(Effect.suspend(() => sample(set)), {
    onSuccess: () => Effect.sync(() => void (isFailing = false)),
    onFailure: (error) => {
      if (isFailing) return Effect.void
      isFailing = true
      return Effect.logWarning(`${what} cannot be measured, so the metrics show an old value or none`, error)
    }
  })
  yield* Effect.forkScoped(Effect.forever(Effect.andThen(once, Periodic.pause(pauseMillis))), {
    startImmediately: true
  })
})
