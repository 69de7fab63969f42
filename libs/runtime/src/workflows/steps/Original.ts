/**
 * A replay compares the payload as the body has written it. The defaults of a schema may be random, or come with a deploy:
 *
 *     With `ref: z.string().default(randomUUID)`, each replay of `take({ item })` sends another `ref`. It is still the same call.
 */
import { Context, Effect, type Fiber } from "effect"
import { Current } from "../body/Body.ts"
import { digestOf } from "../core/Payloads.ts"

const Original = Context.Reference<{ readonly payload: unknown } | undefined>("@dkv/actors/Original", {
  defaultValue: () => undefined
})

/** For an effect that sends this payload with its defaults. */
export const provide = <A, E, R>(effect: Effect.Effect<A, E, R>, payload: unknown): Effect.Effect<A, E, R> =>
  Effect.withFiber((fiber) =>
    fiber.getRef(Current) === undefined ? effect : Effect.provideService(effect, Original, { payload })
  )

/** The digest of the original, if there is one, and otherwise that of the `sent` payload. */
export const digest = (fiber: Fiber.Fiber<unknown, unknown>, sent: unknown): string | undefined => {
  const original = fiber.getRef(Original)
  return digestOf(original === undefined ? sent : original.payload)
}
