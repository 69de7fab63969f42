/** Reads the keys of both sides together, for a copy and for a comparison. One page of etcd is in memory at a time. */
import type { Client } from "@dkv/client"
import { KeyBounds } from "@dkv/protocol"
import { Stream } from "effect"
import { Buffer } from "node:buffer"
import { type Change, isOwn, nameOf } from "./Entry.ts"
import { fromDkv, type MirrorError } from "./Errors.ts"
import type { Dkv } from "./Position.ts"
import type { Page } from "./Source.ts"

/** A key of one side or of both. As a change, it makes dkv equal to etcd. */
export interface Pair extends Change {
  readonly copy: Client.KeyValue | undefined
}

/** The keys within the bounds of a page. Those of dkv are read at `revision`, or as they are now. */
export const of = (dkv: Dkv, { after, entries, last }: Page, revision?: number): Stream.Stream<Pair, MirrorError> => {
  const left = new Map(entries.map((entry) => [nameOf(entry.key), entry]))
  return dkv.stream({ from: after, to: last && KeyBounds.successor(last), revision }).pipe(
    Stream.mapError(fromDkv),
    Stream.filter(({ key }) => after === undefined || KeyBounds.compare(key, after) > 0),
    Stream.map((copy): Pair => {
      const name = nameOf(copy.key)
      const entry = left.get(name)
      left.delete(name)
      return { key: copy.key, entry, copy }
    }),
    Stream.concat(
      Stream.suspend(() =>
        Stream.fromArray([...left.values()].map((entry): Pair => ({ key: entry.key, entry, copy: undefined })))
      )
    ),
    Stream.filter(({ key }) => !isOwn(key))
  )
}

/** Undefined if both sides have the key with the same value and lease. */
export const differenceOf = ({ copy, entry }: Pair): string | undefined =>
  copy === undefined
    ? "only in etcd"
    : entry === undefined
    ? "only in dkv"
    : Buffer.compare(entry.value, copy.value) !== 0
    ? "another value"
    : entry.lease !== BigInt(copy.wideLease ?? copy.lease)
    ? "another lease"
    : undefined
