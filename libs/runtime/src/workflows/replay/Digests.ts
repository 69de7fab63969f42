/** Effect makes the ids of children in another thread, so they would start in an order that differs between replays. */
import { Context } from "effect"
import { WebCrypto } from "effect/crypto"
import { createHash } from "node:crypto"

/** The same services, but SHA-256 is computed at once. */
export const inOrder = (context: Context.Context<never>): Context.Context<never> => {
  const crypto = Context.get(context, WebCrypto.WebCrypto)
  const digest: typeof crypto.subtle.digest = (algorithm, data) =>
    algorithm === "SHA-256" && data instanceof Uint8Array
      ? Promise.resolve(Uint8Array.from(createHash("sha256").update(data).digest()).buffer)
      : crypto.subtle.digest(algorithm, data)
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
