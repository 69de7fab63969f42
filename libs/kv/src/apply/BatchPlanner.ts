/**
 * Tells raft how many commands go into the next batch. The rows that a batch changes, and its results, stay in memory until
 * it is complete. The index gives an upper bound of both for each command, so only those that really may be large make a
 * batch small. It keeps the transactions that it has decoded for the applier.
 *
 * Mutable; `reset` begins the next batch.
 */
import { Operation } from "@dkv/protocol"
import * as CallerPrefix from "../command/CallerPrefix.ts"
import * as Command from "../command/Command.ts"
import { toText } from "../format/Bytes.ts"
import * as LeaseId from "../format/LeaseId.ts"
import { boundsOf, isEmpty, type Range } from "../format/KeyRange.ts"
import type { Summary } from "../keyindex/IndexPage.ts"
import type { KeyIndex } from "../keyindex/KeyIndex.ts"
import type { LeaseTable } from "../lease/LeaseTable.ts"
import * as Limits from "../Limits.ts"
import { type Decode, deleteIn } from "./BatchApplier.ts"

type Size = Pick<Summary, "live" | "largest">

const largestOfAll = Limits.keyBytesMax + Limits.valueBytesMax
const unknown: Size = { live: Infinity, largest: largestOfAll }

export class BatchPlanner {
  private readonly index: KeyIndex
  private readonly leases: LeaseTable
  private readonly removalKeysMax: number
  private decoded = new Map<number, Operation.Transaction>()
  /** The commands of this batch may put keys that the index does not have yet: their bytes, and the largest. */
  private bytes = 0
  private largest = 0
  /** The last command may take slices (`Removal`), so no other may follow it. */
  private isClosed = false

  constructor(index: KeyIndex, leases: LeaseTable, removalKeysMax: number) {
    this.removalKeysMax = removalKeysMax
    this.index = index
    this.leases = leases
  }

  /** See `StateMachine.batchShare`. */
  readonly share = (data: Uint8Array, begin: number, index?: number): number => {
    if (this.isClosed) return 1
    const start = CallerPrefix.commandStart(data, begin)
    const first = data[start]
    if (index !== undefined) this.bytes += data.length - start
    this.largest = Math.max(this.largest, data.length - start)
    const isSimple = first !== Command.tag.transaction && first !== Command.tag.expire &&
      !Command.deletesRange(data, start)
    const share = isSimple ? 0 : this.shareOfCommand(data.subarray(start), index)
    this.isClosed = share >= 1 && index !== undefined
    return Math.min(1, share)
  }

  readonly decode: Decode = (data, index) => this.decoded.get(index) ?? Command.transactionOf(data)

  reset(): void {
    if (this.decoded.size > 0) this.decoded = new Map()
    this.bytes = this.largest = 0
    this.isClosed = false
  }

  private shareOfCommand(data: Uint8Array, index: number | undefined): number {
    if (data[0] === Command.tag.delete) return this.shareOfStep(deleteIn(data))
    if (data[0] === Command.tag.expire) return this.shareOfStep({ _tag: "Revoke", id: LeaseId.getMarked(data, 9) })
    const transaction = Command.transactionOf(data)
    if (transaction === undefined) return 0
    if (index !== undefined) this.decoded.set(index, transaction)
    return this.shareOf(transaction)
  }

  private shareOf({ failure, success }: Operation.Transaction): number {
    let ofSuccess = 0
    let ofFailure = 0
    for (const step of success) ofSuccess += this.shareOfStep(step)
    for (const step of failure) ofFailure += this.shareOfStep(step)
    return Math.max(ofSuccess, ofFailure)
  }

  private shareOfStep(step: Operation.Step): number {
    if (step._tag === "Transaction") return this.shareOf(step)
    if (step._tag === "Revoke") return (this.leases.get(step.id)?.keys.size ?? 0) / this.removalKeysMax
    if (step._tag === "Grant") return 0
    const returnsKeys = Operation.returnsKeys(step)
    // The index does not have the sizes of old values.
    if (returnsKeys && step._tag === "Range" && (step.details?.revision ?? 0) > 0) {
      return Limits.transactionAnswerBytesMax / Limits.batchAnswerBytesMax
    }
    if (!("end" in step) || step.end.length === 0) {
      if (!returnsKeys && !("keepValue" in step)) return 0
      const page = this.index.pageOf(toText(step.key, 0, step.key.length))
      return Math.max(page.isLoaded ? page.largest : largestOfAll, this.largest) / Limits.batchAnswerBytesMax
    }
    const { largest, live } = this.sizeOf(boundsOf(step))
    const limit = step._tag === "Range" && step.limit > 0 ? step.limit : Infinity
    const bytes = !returnsKeys ? 0 : Math.min(
      Limits.transactionAnswerBytesMax,
      Math.min(limit, live) * (largest + Limits.keyValueOverheadBytes) + Math.min(limit * this.largest, this.bytes)
    )
    return bytes / Limits.batchAnswerBytesMax + (step._tag === "Delete" ? live / this.removalKeysMax : 0)
  }

  /** Upper bounds, from the pages that have a part of the range. */
  private sizeOf(range: Range): Size {
    const size = { live: 0, largest: 0 }
    if (isEmpty(range)) return size
    const { rest } = this.index.walk(range, false, Limits.plannedPagesMax, {
      passes: ({ largest, live }) => {
        size.live += live
        if (live > 0) size.largest = Math.max(size.largest, largest)
        return true
      },
      visit: () => true
    })
    return isEmpty(rest) ? size : unknown
  }
}
