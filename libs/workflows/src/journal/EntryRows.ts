/** The key of one step, and its value.  An activity has the key that it has in layout 1. */
import { type Address, keyedAt } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import * as Format from "./Format.ts"

type Name = Pick<Format.Entry, "kind" | "name">

export const tags = ["activity", "journal"] as const

/** @param prefix that of all keys of the run */
export const keyOf = (prefix: string, entry: Name): string =>
  entry.kind === "activity" ? keyedAt(prefix, "activity", entry.name) : keyedAt(prefix, "journal", Format.keyOf(entry))

export const rowOf = (requestId: string, address: Address, entry: Name): Format.Row =>
  entry.kind === "activity"
    ? Format.row(requestId, address, "activity", entry.name, null)
    : Format.row(requestId, address, "journal", Format.keyOf(entry), null)

export const encode = ({ envelope: { address, requestId, tag }, key }: Format.Row, entry: Format.Entry): Uint8Array =>
  Records.encode({ envelope: { requestId, address, tag }, key, entry })
