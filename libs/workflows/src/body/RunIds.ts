/**
 * Computes the ids of runs in the thread of the body.
 *
 * Effect makes the id of a run in another thread. So children would start in an order that differs between replays. It is also
 * slower, and waits for the program's own work in that pool.
 */
import { Context } from "effect"
import { WebCrypto } from "effect/crypto"
import { createHash } from "node:crypto"

/** The same services, but SHA-256 is computed at once. */
export const inOrder = (context: Context.Context<never>): Context.Context<never> => {
  const crypto = Context.get(context, WebCrypto.WebCrypto)
  const digest: typeof crypto.subtle.digest = (algorithm, data) => {
    if (algorithm !== "SHA-256" || !(data instanceof Uint8Array)) return crypto.subtle.digest(algorithm, data)
    return Promise.resolve(Uint8Array.from(createHash("sha256").update(data).digest()).buffer)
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
