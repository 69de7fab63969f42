/** The pauses of periodic checks. A wake-up costs an idle process more than a check does, so all of them wake at the same moment. */
import { Effect } from "effect"
import * as Monotonic from "./Monotonic.ts"

const gridMillis = 1000

/** A timer may fire a little before its second. */
const earlyMillis = 5

/** Sleeps for about `millis`. A pause of whole seconds ends at a whole second of the monotonic clock, so up to a second early. */
export const pause = (millis: number): Effect.Effect<void> =>
  millis === 0 || millis % gridMillis !== 0 ? Effect.sleep(millis) : Effect.flatMap(Monotonic.now, (now) => {
    const second = Math.floor((now + earlyMillis) / gridMillis) * gridMillis
    return Effect.sleep(Math.ceil(second + millis - now))
  })
