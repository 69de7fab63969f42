/**
 * Applied batches, as a linked list in order. A read takes the node `confirmed` first. The storage as read at any later
 * moment, overlaid with all batches after that node, is the state at the end of the list. So a read needs no lock, and
 * its result shows one revision although batches are applied and written at the same time.
 */
import type { StateMachine } from "@dkv/raft"
import type { Storage } from "@dkv/storage"
import type { Deferred } from "effect"
import type { CurrentRow } from "../format/CurrentRow.ts"
import type { Range } from "../format/KeyRange.ts"
import type { MetadataRows } from "./MetadataRows.ts"

export interface Batch {
  /** The revision of the store after it; 0 if it has no commands. */
  readonly revision: number
  /** Keys that the batch changed, and their rows after it. */
  readonly keys: ReadonlyArray<string>
  readonly rows: ReadonlyArray<CurrentRow>
  /** The same as a map, made by the first read that needs it. */
  byKey: Map<string, CurrentRow> | undefined
  /** Writes for the storage; empty once they are stored. */
  writes: ReadonlyArray<Storage.Write>
  /** The same for metadata; undefined once it is stored. */
  metadata: MetadataRows | undefined
  readonly bytes: number
  /** Completes when the batch is stored. Made by the first fiber that waits for it. */
  written: Deferred.Deferred<void, StateMachine.StateMachineError> | undefined
  next: Batch | undefined
}

export const make = (
  keys: ReadonlyArray<string>,
  rows: ReadonlyArray<CurrentRow>,
  writes: ReadonlyArray<Storage.Write>,
  metadata: MetadataRows | undefined,
  bytes: number
): Batch => ({
  revision: metadata?.store.revision ?? 0,
  keys,
  rows,
  byKey: undefined,
  writes,
  metadata,
  bytes,
  written: undefined,
  next: undefined
})

/** An empty batch, as the start of the list. */
export const begin = (): Batch => make([], [], [], undefined, 0)

const index = (batch: Batch): Map<string, CurrentRow> => {
  if (batch.byKey === undefined) {
    batch.byKey = new Map()
    for (let i = 0; i < batch.keys.length; i++) batch.byKey.set(batch.keys[i]!, batch.rows[i]!)
  }
  return batch.byKey
}

/** The newest row for `key` in the batches after `node`; undefined if none of them has it. */
export const find = (node: Batch, key: string): CurrentRow | undefined => {
  let row: CurrentRow | undefined
  for (let batch = node.next; batch !== undefined; batch = batch.next) row = index(batch).get(key) ?? row
  return row
}

/** The row for `key` in the batch after `node` that has the revision `main`. */
export const findAt = (node: Batch, key: string, main: number): CurrentRow | undefined => {
  if (main <= node.revision) return undefined
  for (let batch = node.next; batch !== undefined; batch = batch.next) {
    if (batch.revision >= main) return index(batch).get(key)
  }
  return undefined
}

/** Sets in `found` the newest rows of the batches after `node`, for the keys in a range. */
export const overlay = (node: Batch, { from, to }: Range, found: Map<string, CurrentRow>): void => {
  for (let batch = node.next; batch !== undefined; batch = batch.next) {
    for (const [at, key] of batch.keys.entries()) if (key >= from && key < to) found.set(key, batch.rows[at]!)
  }
}
