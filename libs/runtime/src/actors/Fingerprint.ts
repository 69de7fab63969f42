/**
 * Tells a repeat of a request from another request with the same idempotency key. It is a hash of the call and of the payload as the
 * program has written it. The defaults of a schema do not count, because they may be random, or come with a deploy.
 *
 * Source: draft-ietf-httpapi-idempotency-key-header, "Idempotency Fingerprint".
 */
import { Context, Predicate, Redacted, Result } from "effect"
import { hash } from "node:crypto"
import { types } from "node:util"
import type * as CallSites from "@dkv/shards/base/CallSites"

/** What an async function has written, before dkv has made its checked copy. */
export interface Written {
  readonly fingerprint: string | undefined
  readonly place: CallSites.Place | undefined
}

export const Written: Context.Reference<Written | undefined> = Context.Reference<Written | undefined>(
  "@dkv/actors/Written",
  { defaultValue: () => undefined }
)

/** Undefined for a payload with a cycle, which only its schema can encode. */
export const of = (name: string, payload: unknown): string | undefined =>
  Result.getOrUndefined(Result.try(() => hash("sha256", JSON.stringify([name, payload], plain), "base64url")))

/** The order of the fields does not count. It reads the value from its parent, because `toJSON` may have hidden it. */
function plain(this: Readonly<Record<string, unknown>>, field: string, json: unknown): unknown {
  const value = this[field]
  if (typeof value === "bigint" || (typeof value === "number" && !Number.isFinite(value))) return [String(value)]
  if (!Predicate.isObjectKeyword(value)) return json
  if (Redacted.isRedacted(value)) return [Redacted.value(value)]
  if (types.isUint8Array(value)) return Buffer.from(value).toString("base64")
  if (types.isMap(value) || types.isSet(value)) return [...value]
  if (!Predicate.isObject(json)) return json
  const fields = Object.entries(types.isNativeError(value) ? { ...json, message: value.message } : json)
  return Object.fromEntries(fields.sort(([one], [other]) => one < other ? -1 : 1))
}
