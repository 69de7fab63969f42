/**
 * Applied batches, as a linked list in order. A read takes the node `confirmed` first. The storage as read at any later
 * moment, overlaid with all batches after that node, is the state at the end of the list. So a read needs no lock, and
 * its result shows one revision although batches are applied and written at the same time.
 */
import type { StateMachine } from "@dkv/raft"
import type { Storage } from "@dkv/storage"
import type { Deferred } from "effect"
import { type CurrentRow, exists } from "../format/CurrentRow.ts"
import type { MetadataRows } from "./MetadataRows.ts"

export interface Batch {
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
): Batch => ({ keys, rows, byKey: undefined, writes, metadata, bytes, written: undefined, next: undefined })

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

/** Whether a batch after `node` has put a key in `[from, to)`. */
export const putsIn = (node: Batch, from: string, to: string): boolean => {
  for (let batch = node.next; batch !== undefined; batch = batch.next) {
    if (batch.keys.some((key, i) => key >= from && key < to && exists(batch.rows[i]!))) return true
  }
  return false
}

/** The newest rows in the batches after `node` for keys in `[from, to)`, in key order. */
export const range = (
  node: Batch,
  from: string,
  to: string | undefined
): Array<readonly [key: string, row: CurrentRow]> => {
  const found = new Map<string, CurrentRow>()
  for (let batch = node.next; batch !== undefined; batch = batch.next) {
    for (let i = 0; i < batch.keys.length; i++) {
      const key = batch.keys[i]!
      if (key >= from && (to === undefined || key < to)) found.set(key, batch.rows[i]!)
    }
  }
  return Array.from(found).sort(([a], [b]) => a < b ? -1 : 1)
}
