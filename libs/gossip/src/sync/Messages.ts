/** The packets about the tree, and the requests of a session with their answers. */
import { type Hash, Malformed, type Reader, Writer } from "../Bytes.ts"
import * as Rule from "../grants/Rule.ts"
import * as Value from "../grants/Value.ts"
import * as Limits from "../Limits.ts"
import type { Digests } from "../tree/Content.ts"
import * as DigestTree from "../tree/DigestTree.ts"
import { emptyHash } from "../tree/DigestTree.ts"
import type { Items } from "../tree/Offer.ts"

export interface Codec<A> {
  readonly write: (writer: Writer, value: A) => unknown
  /** Throws `Malformed`. */
  readonly read: (reader: Reader) => A
}

/** The first byte of a message is its type. */
export interface Message<A> extends Codec<A> {
  readonly type: number
}

export interface Request<A, B> extends Message<A> {
  readonly answer: Codec<B>
}

export type Part = keyof Digests

/** `order` is the time of a value, or the rank of a rule. */
export interface Listed extends DigestTree.Entry {
  readonly order: number
}

export type Description =
  | { readonly _tag: "Branch"; readonly hashes: ReadonlyArray<Hash> }
  | { readonly _tag: "Leaf"; readonly entries: ReadonlyArray<Listed> }

/** Only so much of the hash of a branch's child is sent. */
export const shortHashBytes = 16

export const encode = <A>(message: Message<A>, value: A): Uint8Array => {
  const writer = new Writer().uint(1, message.type)
  message.write(writer, value)
  return writer.finish()
}

export const sizeOf = (item: Rule.Rule | Value.Value): number =>
  "body" in item ? 4 + item.body.length + item.signature.length : Value.sizeOf(item)

const listOf = <A>({ read, write }: Codec<A>, countMax: number = Limits.batchItemsMax): Codec<ReadonlyArray<A>> => ({
  write: (writer, list) => writer.list(list, (item) => write(writer, item)),
  read: (reader) => reader.list(countMax, () => read(reader))
})

/** The fields in the order in which they are written here. */
const struct = <A>(fields: { readonly [K in keyof A]: Codec<A[K]> }): Codec<A> => {
  const names = Object.keys(fields) as Array<keyof A>
  return {
    write: (writer, value) => names.forEach((name) => fields[name].write(writer, value[name])),
    read: (reader) => Object.fromEntries(names.map((name) => [name, fields[name].read(reader)])) as A
  }
}

const uint = (bytes: 1 | 2 | 6, max = Infinity): Codec<number> => ({
  write: (writer, value) => writer.uint(bytes, value),
  read: (reader) => {
    const value = reader.uint(bytes)
    if (value > max) throw new Malformed(`a number is ${value}, and the limit is ${max}`)
    return value
  }
})

const boolean: Codec<boolean> = { write: (writer, value) => writer.boolean(value), read: (reader) => reader.boolean() }
const hash: Codec<Hash> = { write: (writer, value) => writer.hash(value), read: (reader) => reader.hash() }

const name: Codec<string> = {
  write: (writer, value) => writer.text(value),
  read: (reader) => {
    const text = reader.text()
    if (Buffer.byteLength(text) > Limits.keyBytesMax) throw new Malformed("a key is too long")
    return text
  }
}

const part: Codec<Part> = {
  write: (writer, value) => writer.boolean(value === "values"),
  read: (reader) => reader.boolean() ? "values" : "rules"
}

const digests = struct<Digests>({ rules: hash, values: hash })
const rules = listOf<Rule.Rule>(Rule)
const items = struct<Items>({ rules, values: listOf<Value.Value>(Value) })
const range = struct<DigestTree.Range>({ depth: uint(1, DigestTree.depthMax), digits: uint(6) })
const entries = listOf(struct<Listed>({ name, hash, order: uint(6) }))

const description: Codec<Description> = {
  write: (writer, value) =>
    value._tag === "Branch"
      ? writer.boolean(true).hash(value.hashes.join(""))
      : entries.write(writer.boolean(false), value.entries),
  read: (reader) =>
    reader.boolean()
      ? { _tag: "Branch", hashes: Array.from({ length: DigestTree.branches }, () => reader.hash(shortHashBytes)) }
      : { _tag: "Leaf", entries: entries.read(reader) }
}

/** A packet. A member with other digests answers with `differs`. */
export const announce: Message<Digests> = { type: 1, ...digests }

/** A packet that asks its receiver to start a session. */
export const differs: Message<Digests> = { type: 2, ...digests }

/** A packet with new rules and values. */
export const push: Message<Items> = { type: 3, ...items }

const noHash = "\xff".repeat(emptyHash.length)

/** With `isBusy`, these digests say that the member is being filled again, and serves no session until then. */
export const incomplete: Digests = { rules: noHash, values: noHash }

/** The first request of a session. It can be repeated to get the present digests. */
export const hello: Request<object, { readonly isBusy: boolean; readonly digests: Digests }> = {
  type: 16,
  ...struct<object>({}),
  answer: struct({ isBusy: boolean, digests })
}

export const describe: Request<
  { readonly part: Part; readonly ranges: ReadonlyArray<DigestTree.Range> },
  ReadonlyArray<Description>
> = {
  type: 17,
  ...struct({ part, ranges: listOf(range, Limits.rangesMax) }),
  answer: listOf(description, Limits.rangesMax)
}

/** The answer covers the first `count` names. */
export const fetch: Request<
  { readonly part: Part; readonly names: ReadonlyArray<string> },
  { readonly count: number; readonly items: Items }
> = { type: 18, ...struct({ part, names: listOf(name) }), answer: struct({ count: uint(2), items }) }

export const offer: Request<
  Items,
  { readonly addedCount: number; readonly refusedCount: number; readonly revocations: ReadonlyArray<Rule.Rule> }
> = { type: 19, ...items, answer: struct({ addedCount: uint(2), refusedCount: uint(2), revocations: rules }) }
