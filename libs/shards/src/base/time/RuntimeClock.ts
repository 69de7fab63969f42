/**
 * Chooses between the clock of the runtime and that of the program.
 *
 * A test that skips time has two clocks. The timers of the program follow the skips. Heartbeats, leases and other pauses of the runtime
 * do not, so a skip costs nothing for them. Outside of such tests, there is only Effect's `Clock`.
 */
import { Clock, Context, Duration, Effect } from "effect"
import * as Limits from "../Limits.ts"

export interface Clocks {
  readonly program: Clock.Clock
  /** Runs an effect on the clock of the runtime. No time is skipped meanwhile. */
  readonly unskipped: <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>
}

export const Skipping: Context.Reference<Clocks | undefined> = Context.Reference<Clocks | undefined>(
  "@dkv/actors/Skipping",
  { defaultValue: () => undefined }
)

/** Sleeps until a time of the program. A real clock may be set meanwhile, so there it returns after `millisMax` at the latest. */
export const sleepUntil = (at: number, millisMax: number = Limits.sleepMillisMax): Effect.Effect<void> =>
  Effect.withFiber((fiber) => {
    const program = fiber.getRef(Skipping)?.program
    const clock = program ?? fiber.getRef(Clock.Clock)
    const millis = Math.max(at - clock.currentTimeMillisUnsafe(), 0)
    return clock.sleep(Duration.millis(program === undefined ? Math.min(millis, millisMax) : millis))
  })

/** Such a clock may stand still for ever. */
export const isTestClock = (clock: Clock.Clock): boolean => "adjust" in clock

/** For short waits of the runtime in a fiber of the program. They end also while the clock of a test stands still. */
export const unskipped: Clocks["unskipped"] = (effect) =>
  Effect.withFiber((fiber) => fiber.getRef(Skipping)?.unskipped(effect) ?? effect)
