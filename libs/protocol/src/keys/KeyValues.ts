/** Prepares keys for programs. */
import type { KeyValue } from "./Operation.ts"

/**
 * Lets `JSON.stringify` write `wideLease` as a decimal string, as in REST. It throws on a bigint, and any other client can give
 * a key such a lease. The method is not enumerable, so `structuredClone` works, and a copy made with `...` needs it again.
 */
export const withJson = <Key extends object>(key: Key): Key =>
  "wideLease" in key ? Object.defineProperty(key, "toJSON", { value: toJson }) : key

function toJson(this: KeyValue): object {
  return { ...this, wideLease: this.wideLease?.toString() }
}

/** The key with bytes of its own. Otherwise a small key keeps the whole frame or page in memory that it is a view of. */
export const copy = ({ createRevision, key, lease, modRevision, value, version, wideLease }: KeyValue): KeyValue =>
  withJson({
    key: new Uint8Array(key),
    value: new Uint8Array(value),
    createRevision,
    modRevision,
    version,
    lease,
    ...wideLease !== undefined && { wideLease }
  })
