/**
 * Keeps the original payload of a call, from before its schema added defaults.
 *
 * A replay compares the payload as the body has written it. The defaults of a schema may be random, or come with a deploy:
 *
 *     With `ref: z.string().default(randomUUID)`, each replay of `take({ item })` sends another `ref`. It is still the same call.
 */
import { Context, Effect, Exit, type Fiber, Predicate } from "effect"
import { hash } from "node:crypto"
import { Current } from "../body/Body.ts"

const OriginalPayload = Context.Reference<{ readonly payload: unknown } | undefined>("@dkv/actors/Original", {
  defaultValue: () => undefined
})

/** For an effect that sends what a schema has made of the `original` payload. */
export const provide = <A, E, R, R2>(
  effect: Effect.Effect<A, E, R>,
  original: Effect.Effect<unknown, never, R2>
): Effect.Effect<A, E, R | R2> =>
  Effect.withFiber((fiber): Effect.Effect<A, E, R | R2> =>
    fiber.getRef(Current) === undefined
      ? effect
      : Effect.flatMap(original, (payload) => Effect.provideService(effect, OriginalPayload, { payload }))
  )

/** The digest of the original, if there is one, and otherwise that of the `sent` payload. */
export const digest = (fiber: Fiber.Fiber<unknown, unknown>, sent: unknown): string | undefined => {
  const original = fiber.getRef(OriginalPayload)
  return digestOf(original === undefined ? sent : original.payload)
}

/**
 * The `given` payload without the fields that its schema strips. They stay if the schema makes something else without them:
 *
 *     A transform turns `{ amount: 10, tip: 1 }` into `{ amount: 11 }`. Another `tip` is another call.
 */
export const of = <R>(
  given: unknown,
  checked: unknown,
  check: (payload: unknown) => Effect.Effect<unknown, unknown, R>
): Effect.Effect<unknown, never, R> =>
  Effect.suspend(() => {
    if (given === undefined) return Effect.succeed(checked === undefined ? undefined : null)
    const rest = stripped(given, checked)
    if (rest === given) return Effect.succeed(given)
    const isSame = (again: unknown): boolean => digestOf(again) === digestOf(checked)
    return Effect.map(Effect.exit(check(rest)), (exit) => Exit.isSuccess(exit) && isSame(exit.value) ? rest : given)
  })

/** Returns `given` itself if `checked` has all its fields. */
const stripped = (given: unknown, checked: unknown): unknown => {
  if (given === checked) return given
  if (Array.isArray(given) && Array.isArray(checked)) {
    const items = given.map((item, at) => stripped(item, checked[at]))
    return items.every((item, at) => item === given[at]) ? given : items
  }
  if (!isRecord(given) || !isRecord(checked)) return given
  const names = Object.keys(given)
  const kept = names.filter((name) => name in checked).map((name) =>
    [name, stripped(given[name], checked[name])] as const
  )
  return kept.length === names.length && kept.every(([name, value]) => value === given[name])
    ? given
    : Object.fromEntries(kept)
}

const isRecord = (value: unknown): value is Readonly<Record<string, unknown>> =>
  Predicate.isObject(value) && Object.getPrototypeOf(value) === Object.prototype

/** Undefined for a payload that has no JSON. Equal digests of different payloads only hide a shift. */
const digestOf = (payload: unknown): string | undefined => {
  let json: string | undefined
  try {
    json = JSON.stringify(payload, plain)
  } catch {
    // The schema of the payload decides whether it can be sent.
    return undefined
  }
  return json === undefined ? undefined : hash("sha256", json, "base64url").slice(0, 8)
}

const plain = (_: string, value: unknown): unknown =>
  typeof value === "bigint" ? String(value) : value instanceof Map || value instanceof Set ? [...value] : sorted(value)

/** The order of the fields does not count. */
const sorted = (value: unknown): unknown =>
  typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype
    ? Object.fromEntries(Object.entries(value).sort(([one], [other]) => one < other ? -1 : 1))
    : value
