/** Warnings from callbacks, limited in rate because any program on the network can cause them. */
import { Clock, Effect } from "effect"
import { monotonicMillis } from "../Pace.ts"
import * as Limits from "./Limits.ts"

export type Warn = (message: string) => void

export const make: Effect.Effect<Warn> = Effect.gen(function*() {
  const clock = yield* Clock.Clock
  const run = Effect.runForkWith(yield* Effect.context())
  const written = new Set<string>()
  let until = -Infinity
  return (message) => {
    if (monotonicMillis(clock) > until) {
      until = monotonicMillis(clock) + Limits.warningsMillis
      written.clear()
    }
    if (written.has(message) || written.size === Limits.warningsMax) return
    written.add(message)
    run(Effect.logWarning(message))
  }
})
