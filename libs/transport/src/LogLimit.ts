/** Limits the rate of log lines that any program on the network can cause, so that they cannot fill a disk. */
import { Monotonic } from "@dkv/base"
import { Clock, Effect } from "effect"
import { logBurst, logMillis, logRemembered, logRepeatMillis } from "./Limits.ts"

export type LogLimit = (message: string, level?: "Info" | "Warn") => Effect.Effect<void>

/**
 * Writes a line unless the rate is exceeded or the line repeats a recent one. Omitted lines are counted, and the next
 * line contains the count. The default level is `Warn`.
 */
export const make: Effect.Effect<LogLimit> = Effect.map(Clock.Clock, (clock) => {
  const written = new Map<string, number>()
  let allowance = logBurst
  let suppressed = 0
  let before = Monotonic.millis(clock)
  return (message, level = "Warn") =>
    Effect.suspend(() => {
      const now = Monotonic.millis(clock)
      allowance = Math.min(logBurst, allowance + (now - before) / logMillis)
      before = now
      if (allowance < 1 || now - (written.get(message) ?? -Infinity) < logRepeatMillis) {
        suppressed++
        return Effect.void
      }
      allowance--
      written.delete(message)
      written.set(message, now)
      const [oldest] = written.keys()
      if (written.size > logRemembered && oldest !== undefined) written.delete(oldest)
      const text = suppressed === 0
        ? message
        : `${message} (${suppressed} similar ${suppressed === 1 ? "line was" : "lines were"} left out before this one)`
      suppressed = 0
      return Effect.logWithLevel(level)(text)
    })
})
