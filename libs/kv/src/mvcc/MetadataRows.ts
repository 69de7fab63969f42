/**
 * The rows that every batch writes in addition to those of its commands: the metadata of the store and of raft, and
 * raft's records, most of which replace each other. If several batches are written together, only the last version of
 * each row is encoded and written.
 */
import type { StateMachine } from "@dkv/raft"
import type { Storage } from "@dkv/storage"
import { toText } from "../format/Bytes.ts"
import * as Layout from "../format/Layout.ts"
import * as StoreMeta from "../format/StoreMeta.ts"

export interface MetadataRows {
  readonly store: StoreMeta.StoreMeta
  /** Undefined for a slice of a removal, which is part of the batch before. */
  readonly raft: StateMachine.RaftMeta | undefined
  readonly records: ReadonlyArray<StateMachine.RecordChange>
}

/** Approximate memory of one instance, without the results in the records. */
export const bytes = 512

/** The writes that remain of consecutive batches. */
export const writesOf = (batches: ReadonlyArray<MetadataRows>): ReadonlyArray<Storage.Write> => {
  const last = batches.at(-1)
  if (last === undefined) return []
  const records = new Map<string, StateMachine.RecordChange>()
  for (const batch of batches) {
    for (const record of batch.records) records.set(toText(record.key, 0, record.key.length), record)
  }
  const writes: Array<Storage.Write> = [{ _tag: "Put", key: Layout.storeMetaKey, value: StoreMeta.encode(last.store) }]
  const raft = batches.findLast((batch) => batch.raft !== undefined)?.raft
  if (raft !== undefined) writes.push({ _tag: "Put", key: Layout.raftHeadKey, value: raft.head })
  for (const { key, value } of records.values()) {
    const row = Layout.prefixed(Layout.prefix.records, key)
    writes.push(value === undefined ? { _tag: "Delete", key: row } : { _tag: "Put", key: row, value })
  }
  return writes
}
