/**
 * Lets `JSON.stringify` write `wideLease` as a decimal string, as in REST. It throws on a bigint, and any other client can give
 * a key such a lease. The method is not enumerable, so `structuredClone` works, and a copy made with `...` needs it again.
 */
export const withJson = <Key extends object>(key: Key): Key =>
  "wideLease" in key ? Object.defineProperty(key, "toJSON", { value: toJson }) : key

function toJson(this: { readonly wideLease?: bigint }): object {
  return { ...this, wideLease: this.wideLease?.toString() }
}
