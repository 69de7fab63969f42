/** The field `date` of a response (RFC 9110 §6.6.1). */
import { Clock, DateTime, Effect } from "effect"

/** Returns a function for the present time, such as `Sun, 06 Nov 1994 08:49:37 GMT`. It formats each second once. */
export const make: Effect.Effect<() => string> = Effect.map(Clock.Clock, (clock) => {
  let second = NaN
  let text = ""
  return () => {
    const now = Math.floor(clock.currentTimeMillisUnsafe() / 1000)
    if (now !== second) text = DateTime.toDateUtc(DateTime.makeUnsafe(now * 1000)).toUTCString()
    second = now
    return text
  }
})
