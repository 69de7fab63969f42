/**
 * A replay compares the payload as the body has written it. The defaults of a schema may be random, or come with a deploy:
 *
 *     With `ref: z.string().default(randomUUID)`, each replay of `take({ item })` sends another `ref`. It is still the same call.
 */
import { Context, Effect, type Fiber, Predicate } from "effect"
import { Current } from "../body/Body.ts"
import { digestOf } from "../core/Payloads.ts"

const Original = Context.Reference<{ readonly payload: unknown } | undefined>("@dkv/actors/Original", {
  defaultValue: () => undefined
})

/** For an effect that sends what a schema has made of the `given` payload. */
export const provide = <A, E, R>(
  effect: Effect.Effect<A, E, R>,
  given: unknown,
  checked: unknown = given
): Effect.Effect<A, E, R> =>
  Effect.withFiber((fiber) =>
    fiber.getRef(Current) === undefined
      ? effect
      : Effect.provideService(effect, Original, { payload: withoutStripped(given, checked) })
  )

/** The digest of the original, if there is one, and otherwise that of the `sent` payload. */
export const digest = (fiber: Fiber.Fiber<unknown, unknown>, sent: unknown): string | undefined => {
  const original = fiber.getRef(Original)
  return digestOf(original === undefined ? sent : original.payload)
}

/** Only the fields that the schema does not strip. If the schema adds fields too, it may have renamed them. */
const withoutStripped = (given: unknown, checked: unknown): unknown => {
  if (given === undefined) return checked === undefined ? undefined : null
  if (Array.isArray(given) && Array.isArray(checked)) {
    return given.length === checked.length ? given.map((item, at) => withoutStripped(item, checked[at])) : given
  }
  if (!isRecord(given) || !isRecord(checked) || Object.keys(checked).some((name) => !(name in given))) return given
  const kept = Object.keys(checked).filter((name) => given[name] !== undefined)
  return Object.fromEntries(kept.map((name) => [name, withoutStripped(given[name], checked[name])]))
}

const isRecord = (value: unknown): value is Readonly<Record<string, unknown>> =>
  Predicate.isObject(value) && Object.getPrototypeOf(value) === Object.prototype
