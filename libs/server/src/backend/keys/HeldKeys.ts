/** The keys of an answer that is too large for one result. They are read in pieces, at a revision that the call holds. */
import type { Kv } from "@dkv/kv"
import { type Operation, RangePieces } from "@dkv/protocol"
import { Stream } from "effect"
import type { Effect, Scope } from "effect"
import type { BackendError } from "../../BackendError.ts"
import type { KeyCall } from "../groups/KeyCall.ts"

type Read = (range: Operation.Range & Kv.RangeOp) => Effect.Effect<Operation.RangeResult, BackendError>

/** What one call does at its member. */
export interface Member {
  /** Run it before the operation, whose revision is not known until it is too late. */
  readonly hold: (step: Operation.Step) => Effect.Effect<void, never, Scope.Scope>
  readonly hasData: Effect.Effect<boolean>
  readonly range: Read
  readonly transact: (
    transaction: Operation.Transaction,
    room: KeyCall["room"]
  ) => Effect.Effect<Operation.TransactionResult, BackendError>
  /** Reads a range at the revision that it names, also after a compaction. */
  readonly held: Read
}

/** Some keys of a step. `more` of the last piece is true if the limit of a range has left keys out. */
export interface Piece {
  readonly kvs: ReadonlyArray<Operation.KeyValue & { readonly valueBytes?: number }>
  readonly more: boolean
}

/** The keys of a range, or the previous keys of a change that asks for them. */
export interface WithPieces {
  /** It has at least one piece, and reads the next one when that was taken. */
  readonly pieces: Stream.Stream<Piece, BackendError>
  /** The same keys for less, in any order. One with `valueBytes` lacks its value. Absent if `pieces` costs nothing. */
  readonly sizes?: Stream.Stream<Piece, BackendError>
}

/** More keys at once would outlive the cheap garbage collections. */
const measuredKeysMax = 2000

export const inMemory = (kvs: Piece["kvs"], more = false): WithPieces => ({ pieces: Stream.succeed({ kvs, more }) })

export const at = (revision: number, asked: Operation.Range, read: Read): WithPieces => {
  const range = { ...asked, details: { ...asked.details, revision, count: false } }
  const sortBy = range.limit === 0 ? "key" : range.details.sortBy
  const measure: Read = (piece) => read({ ...piece, sizesOnly: sortBy !== "value" })
  return {
    pieces: RangePieces.stream(range, read, read),
    sizes: RangePieces.stream({ ...range, details: { ...range.details, sortBy } }, measure, measure, measuredKeysMax)
  }
}

/** The oldest revision that a step names, or Infinity. */
export const oldestOf = (step: Operation.Step): number =>
  step._tag === "Transaction"
    ? Math.min(...step.success.map(oldestOf), ...step.failure.map(oldestOf))
    : (step._tag === "Range" && step.details?.revision) || Infinity
