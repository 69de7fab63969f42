/** Keys as a tree by `/`, as ListObjectsV2 of S3 shows them with a delimiter. The cost of a page does not depend on the size of its folders. */
import { Bytes, KeyBounds } from "@dkv/protocol"
import type { Operation } from "@dkv/protocol"
import { Effect } from "effect"
import type { BackendError } from "../../BackendError.ts"

/** A key without its value, or the prefix of a folder, which ends with a slash. */
export type Entry = { readonly kv: Operation.KeyValue } | { readonly folder: Uint8Array }

export interface Query {
  readonly prefix: Uint8Array
  /** The key or the folder of the last entry of the page before. */
  readonly after?: Uint8Array | undefined
  readonly limit: number
  readonly consistency?: Operation.Consistency | undefined
}

export interface Page {
  readonly revision: number
  readonly entries: ReadonlyArray<Entry>
  readonly more: boolean
}

interface Ranges {
  run(range: Operation.Range, consistency?: Operation.Consistency): Effect.Effect<Operation.RangeResult, BackendError>
}

const slash = 0x2f

/** `first` makes the first read, and `others` the rest, at the same revision. */
export const list = Effect.fnUntraced(function*(
  first: Ranges,
  others: Ranges,
  { after, consistency, limit, prefix }: Query
): Effect.fn.Return<Page, BackendError> {
  const all = KeyBounds.ofPrefix(prefix)
  const folderOf = (key: Uint8Array): Uint8Array | undefined => {
    const end = key.indexOf(slash, prefix.length)
    return end < 0 ? undefined : key.subarray(0, end + 1)
  }
  /** The keys that follow the entry of this key. */
  const behind = (key: Uint8Array): KeyBounds.Bounds => {
    const folder = folderOf(key)
    if (folder === undefined) return KeyBounds.after(all, key, false) ?? nothing
    const next = Bytes.prefixEnd(folder)
    return KeyBounds.compare(next, all.key) < 0 ? all : { key: next, end: all.end }
  }
  const entries: Array<Entry> = []
  let bounds = after?.length ? behind(after) : all
  let revision: number | undefined
  // A read that has found only single keys doubles the next one. After a folder, one key is read.
  for (let wanted = 1;;) {
    const range = { _tag: "Range", ...bounds, limit: wanted, reverse: false } as const
    const page: Operation.RangeResult = yield* revision === undefined
      ? first.run({ ...range, details: { keysOnly: true } }, consistency)
      : others.run({ ...range, details: { keysOnly: true, revision } }, "stale")
    revision ??= page.revision
    for (const kv of page.kvs) {
      if (KeyBounds.compare(kv.key, bounds.key) < 0) continue
      if (entries.length === limit) return { revision, entries, more: true }
      const folder = folderOf(kv.key)
      entries.push(folder === undefined ? { kv } : { folder })
      bounds = behind(kv.key)
    }
    if (!page.more || bounds === nothing) return { revision, entries, more: false }
    wanted = "kv" in entries.at(-1)! ? Math.min(2 * wanted, limit + 1 - entries.length) : 1
  }
})

const nothing: KeyBounds.Bounds = { key: Uint8Array.of(1), end: Uint8Array.of(1) }
