/** Tests in virtual time. */
import * as Members from "@dkv/fixtures/Members"
import { it } from "@effect/vitest"
import { Cause, Duration, Effect, Exit, type Layer, type Scope } from "effect"
import * as Slices from "@dkv/workflows/turns/Slices"

/** No time passes while a body waits for its turn, because that needs the real event loop. */
export const inVirtualTime: typeof Members.inVirtualTime = (test, secondsMax) =>
  Members.inVirtualTime(test, secondsMax, Slices.isIdle)

/** A test that hangs fails while virtual time still passes, because its runners need time to stop. */
export const test = (
  name: string,
  body: () => Effect.Effect<void, unknown, Scope.Scope | Layer.Success<typeof Members.world>>,
  millisMax = 60_000
): void => it.effect(name, () => inVirtualTime(Effect.timeout(body(), millisMax), 600 + millisMax / 1000))

export const millisOf = <E, R>(effect: Effect.Effect<unknown, E, R>): Effect.Effect<number, E, R> =>
  Effect.map(Effect.timed(effect), ([time]) => Duration.toMillis(time))

/** The error or the defect with its causes, without the stacks. */
export const failureOf = <R>(effect: Effect.Effect<unknown, unknown, R>): Effect.Effect<string, never, R> =>
  Effect.map(
    Effect.exit(effect),
    (exit) => Exit.isFailure(exit) ? Cause.pretty(exit.cause).replace(/^ +at (?!\[).*\n?/gm, "") : "it has succeeded"
  )
