/**
 * The hashes that Effect makes for a body: the ids of runs, and `Activity.idempotencyKey`.
 *
 * Effect makes the id of a run in another thread. So children would start in an order that differs between replays. It is also
 * slower, and waits for the program's own work in that pool.
 */
import { Context } from "effect"
import { WebCrypto } from "effect/crypto"
import { createHash } from "node:crypto"
import type { State } from "../core/State.ts"
import * as Format from "../journal/Format.ts"

/** The same services, but SHA-256 is computed at once. */
export const inOrder = (context: Context.Context<never>): Context.Context<never> => withSuffix(context, () => "")

/** `Activity.idempotencyKey` hashes the id of its run and a name. With a salt, each round and each rerun has keys of its own. */
export const withSalt = (context: Context.Context<never>, id: string, salt: string | undefined): typeof context =>
  salt === undefined ? context : withSuffix(context, (data) => Buffer.from(data).indexOf(`${id}-`) === 0 ? salt : "")

/** The first turn stores it. A round that has begun without one keeps its keys. */
export const saltOf = ({ journal: { entries, head, seed, start }, markers }: State): string | undefined => {
  const stored = entries.get(Format.memoKeyOf("salt"))
  const hasBegun = entries.values().some(({ kind, isOptional }) =>
    kind !== "limit" && (kind !== "marker" || !isOptional)
  )
  if (stored !== undefined || hasBegun || (head?.keptGeneration ?? start!.replacedAt) === undefined) return stored?.seed
  const salt = `/${seed ?? start!.envelope.requestId}/${head?.keptGeneration}`
  markers.push(Format.memo("salt", 0, { seed: salt }))
  return salt
}

const withSuffix = (context: Context.Context<never>, suffixOf: (data: Uint8Array) => string): typeof context => {
  const crypto = Context.get(context, WebCrypto.WebCrypto)
  const digest: typeof crypto.subtle.digest = (algorithm, data) => {
    if (algorithm !== "SHA-256" || !(data instanceof Uint8Array)) return crypto.subtle.digest(algorithm, data)
    return Promise.resolve(Uint8Array.from(createHash("sha256").update(data).update(suffixOf(data)).digest()).buffer)
  }
  return Context.add(
    context,
    WebCrypto.WebCrypto,
    replacing(crypto, "subtle", replacing(crypto.subtle, "digest", digest))
  )
}

/** The methods of these objects work only on the objects themselves. */
const replacing = <A extends object, Name extends keyof A>(original: A, name: Name, value: A[Name]): A =>
  new Proxy(original, {
    get: (_, field) => {
      const found: unknown = field === name ? value : Reflect.get(original, field)
      return typeof found === "function" ? found.bind(original) : found
    }
  })
