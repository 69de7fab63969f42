/**
 * A replay compares the payload as the body has written it. The defaults of a schema may be random, or come with a deploy:
 *
 *     With `ref: z.string().default(randomUUID)`, each replay of `take({ item })` sends another `ref`. It is still the same call.
 */
import { Context, Effect, Equal, type Fiber, Predicate } from "effect"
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
      : Effect.provideService(effect, Original, {
        payload: isPartOf(checked, given) ? stripped(given, checked) : given ?? null
      })
  )

/** The digest of the original, if there is one, and otherwise that of the `sent` payload. */
export const digest = (fiber: Fiber.Fiber<unknown, unknown>, sent: unknown): string | undefined => {
  const original = fiber.getRef(Original)
  return digestOf(original === undefined ? sent : original.payload)
}

/** Whether the schema has only stripped fields. If it has added or changed one, that may contain what is gone. */
const isPartOf = (checked: unknown, given: unknown): boolean => {
  if (checked === given) return true
  if (Array.isArray(checked) && Array.isArray(given)) {
    return checked.length === given.length && checked.every((item, at) => isPartOf(item, given[at]))
  }
  return isRecord(checked) && isRecord(given)
    ? Object.keys(checked).every((name) => isPartOf(checked[name], given[name]))
    : Equal.equals(checked, given)
}

/** The fields keep their given order, which no change of the schema moves. */
const stripped = (given: unknown, checked: unknown): unknown => {
  if (given === checked) return given
  if (Array.isArray(given) && Array.isArray(checked)) return given.map((item, at) => stripped(item, checked[at]))
  if (!isRecord(given) || !isRecord(checked)) return given
  const kept = Object.keys(given).filter((name) => name in checked)
  return Object.fromEntries(kept.map((name) => [name, stripped(given[name], checked[name])]))
}

const isRecord = (value: unknown): value is Readonly<Record<string, unknown>> =>
  Predicate.isObject(value) && Object.getPrototypeOf(value) === Object.prototype
