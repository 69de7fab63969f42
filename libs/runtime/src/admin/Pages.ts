/** Lists in pages. The cost of a page depends on its limit, and not on the number of actors. */
import { Client, type ClientError } from "@dkv/client"
import { KeyBounds } from "@dkv/protocol"
import { Effect, Option } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import type { Store } from "@dkv/shards/storage/Store"
import { AdminError } from "./AdminError.ts"

export interface Paging {
  /** Default 100. */
  readonly limit?: number | undefined
  /** The `next` of the page before, from the same list with the same filters. */
  readonly after?: string | undefined
}

export interface Page<A> {
  readonly items: ReadonlyArray<A>
  /** Present if there may be more. A filter can make a page short or empty before the end. */
  readonly next?: string
}

export interface Row {
  readonly key: string
  /** The end of the key, which gives the order. */
  readonly position: Uint8Array
}

/** Returns the first keys after a position. */
export type Source = (
  after: Uint8Array | undefined,
  limit: number
) => Effect.Effect<{ readonly rows: ReadonlyArray<Row>; readonly more: boolean }, ClientError>

/** The keys with a prefix, in their order or against it. */
export const range = (store: Store, prefix: string, reverse = false): Source => (after, limit) =>
  readRange(store, prefix, reverse ? { before: after } : { after }, limit, reverse)

/** The keys of several prefixes, in the order of what follows the prefix or against it, up to `end`. A range is read only as far as it can still count. */
export const merged = (store: Store, prefixes: ReadonlyArray<string>, reverse = false, end?: Uint8Array): Source =>
  Effect.fnUntraced(function*(after, limit) {
    let first: ReadonlyArray<Row> = []
    let isCut = false
    const add = Effect.fnUntraced(function*(prefix: string) {
      const last = first[limit - 1]?.position ?? end
      const { more, rows } = yield* readRange(
        store,
        prefix,
        reverse ? { after: last, before: after } : { after, before: last },
        limit,
        reverse
      )
      isCut ||= more
      const all = [...first, ...rows].sort((one, other) =>
        (reverse ? -1 : 1) * KeyBounds.compare(one.position, other.position)
      )
      first = all.slice(0, limit)
    })
    yield* Effect.forEach(prefixes, add, { concurrency: Limits.readsMax, discard: true })
    return { rows: first, more: isCut || first.length === limit }
  })

/** Merges sources that go against the order of their positions. */
export const newestOf = (sources: ReadonlyArray<Source>): Source => (after, limit) =>
  Effect.map(Effect.forEach(sources, (source) => source(after, limit), { concurrency: Limits.readsMax }), (pages) => {
    const rows = pages.flatMap(({ rows }) => rows).sort((one, other) => KeyBounds.compare(other.position, one.position))
    return { rows: rows.slice(0, limit), more: rows.length > limit || pages.some(({ more }) => more) }
  })

const readRange = Effect.fnUntraced(function*(
  { client }: Store,
  prefix: string,
  { after, before }: { readonly after?: Uint8Array | undefined; readonly before?: Uint8Array | undefined },
  limit: number,
  reverse: boolean
) {
  const { end, key: start } = KeyBounds.ofPrefix(Buffer.from(prefix))
  const from = after === undefined ? start : KeyBounds.successor(Buffer.concat([start, after]))
  const to = before === undefined ? end : Buffer.concat([start, before])
  if (KeyBounds.compare(from, to) >= 0) return { rows: [], more: false }
  const { kvs, more } = yield* client.page({ from, to, limit, reverse, keysOnly: true })
  return { rows: kvs.map(({ key }): Row => ({ key: Client.keyText(key), position: key.subarray(start.length) })), more }
})

/** `select` makes the item of a key, or undefined if it is not wanted. */
export const list = Effect.fnUntraced(function*<A>(
  source: Source,
  { after, limit = Limits.listDefault }: Paging,
  select: (key: string) => Effect.Effect<A | undefined, ClientError>
): Effect.fn.Return<Page<A>, AdminError | ClientError> {
  yield* checkLimit(limit)
  if (after !== undefined && !/^(?:[\da-f]{2})+$/.test(after)) {
    return yield* AdminError.of("Invalid", `${after} is no position in a list: give the one from the page before`)
  }
  const items: Array<A> = []
  let position: Uint8Array | undefined = after === undefined ? undefined : Buffer.from(after, "hex")
  const cut = (): Page<A> => ({ items, next: Buffer.from(position!).toString("hex") })
  for (let keys = 0, length = 0; keys < Limits.listKeysMax;) {
    // The first read has one key more than the page, so that a list that fits has no next page.
    const { more, rows } = yield* source(position, keys === 0 ? Math.min(limit + 1, Limits.pageMax) : Limits.pageMax)
    const selected = yield* Effect.forEach(rows, ({ key }) => select(key), { concurrency: Limits.batchMax })
    for (const [at, item] of selected.entries()) {
      if (item !== undefined) {
        if (items.length === limit || length >= Limits.listLengthMax) return cut()
        items.push(item)
        length += JSON.stringify(item).length
      }
      position = rows[at]!.position
    }
    if (!more) return { items }
    keys += rows.length
  }
  return cut()
})

export const checkLimit = (limit: number): Effect.Effect<void, AdminError> =>
  Number.isInteger(limit) && limit >= 1 && limit <= Limits.listMax
    ? Effect.void
    : Effect.fail(AdminError.of("Invalid", `the limit of a list must be 1 to ${Limits.listMax}, not ${limit}`))

/** Undefined if the key was deleted after it was listed. */
export const read = ({ client }: Store, key: string): Effect.Effect<Client.KeyValue | undefined, ClientError> =>
  Effect.map(client.get(key), Option.getOrUndefined)
