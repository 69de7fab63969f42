/**
 * One pass of a batch of commands over a `Draft`. It first finds the rows of all single keys, so that those which are not in
 * memory take one bulk read. The rest is synchronous, unless a command needs a value, or a range that is not in the index.
 */
import type { Operation } from "@dkv/protocol"
import type { Entry } from "@dkv/raft"
import * as CallerPrefix from "../command/CallerPrefix.ts"
import * as Command from "../command/Command.ts"
import * as LeaseCommand from "../command/LeaseCommand.ts"
import * as Outcome from "../command/Outcome.ts"
import * as StoreCommand from "../command/StoreCommand.ts"
import { toText } from "../format/Bytes.ts"
import * as CurrentRow from "../format/CurrentRow.ts"
import { boundsOf } from "../format/KeyRange.ts"
import * as Limits from "../Limits.ts"
import type { Work } from "../mvcc/Rows.ts"
import * as Permits from "../rights/Permits.ts"
import * as Access from "../users/Access.ts"
import * as AccessChange from "../users/AccessChange.ts"
import type { Draft, DraftKey } from "./Draft.ts"
import * as Removal from "./Removal.ts"
import * as TransactionPlan from "./TransactionPlan.ts"
import * as TransactionRun from "./TransactionRun.ts"

/** Returns the transaction in the command at a log index. Undefined if it is malformed. */
export type Decode = (data: Uint8Array, index: number) => Operation.Transaction | undefined

/** The operation in a command that deletes a range. */
export const deleteIn = (data: Uint8Array): Extract<Operation.Write, { readonly _tag: "Delete" }> => {
  const keyEnd = Command.keyEnd(data)
  return { _tag: "Delete", key: data.subarray(Command.keyStart(data), keyEnd), end: data.subarray(keyEnd) }
}

export class BatchApplier {
  private readonly draft: Draft
  private readonly commands: ReadonlyArray<Entry.Entry>
  private readonly results: Array<Uint8Array>
  /** For each command its one key, or its transaction. */
  private readonly keys: Array<DraftKey | undefined>
  private transactions: Array<Operation.Transaction | undefined> | undefined
  /** The writers of commands that have one, and these commands without it. */
  private writers: Array<CallerPrefix.Writer | undefined> | undefined
  private stripped: Array<Uint8Array | undefined> | undefined

  constructor(draft: Draft, commands: ReadonlyArray<Entry.Entry>, decode: Decode) {
    this.draft = draft
    this.commands = commands
    this.results = new Array(commands.length)
    this.keys = new Array(commands.length)
    for (let position = 0; position < commands.length; position++) this.prepare(position, decode)
  }

  /** Runs all commands, and returns their results. */
  *run(): Work<ReadonlyArray<Uint8Array>> {
    const { commands, draft, results } = this
    if (draft.needsLoad) yield* draft.load()
    for (let position = this.runSimple(0); position < commands.length; position = this.runSimple(position + 1)) {
      const transaction = this.transactions?.[position]
      const isLast = position === commands.length - 1
      results[position] = yield* transaction !== undefined
        ? TransactionRun.run(draft, transaction, commands[position]!.index, isLast)
        : this.keys[position] === undefined
        ? this.deleteRange(this.dataAt(position), isLast)
        : this.differs(this.keys[position]!)
    }
    return results
  }

  /** Checks a command, and takes its single keys into the draft. */
  private prepare(position: number, decode: Decode): void {
    const { draft, results } = this
    const data = this.strip(position)
    if (data[0] === Command.tag.transaction) {
      const transaction = decode(data, this.commands[position]!.index)
      if (transaction === undefined) results[position] = Outcome.malformed
      else {
        this.setTransaction(position, transaction)
        TransactionPlan.prepare(draft, transaction)
      }
    } else if (LeaseCommand.is(data)) {
      if (!LeaseCommand.isValid(data)) results[position] = Outcome.malformed
    } else if (StoreCommand.is(data)) {
      if (!StoreCommand.isValid(data)) results[position] = Outcome.malformed
    } else if (data[0] !== Command.tag.access) {
      const fault = Command.fault(data)
      if (fault !== undefined) results[position] = fault === "Malformed" ? Outcome.malformed : Outcome.unsupported
      else if (!Command.deletesRange(data, 0)) {
        const one = this.keys[position] = draft.use(toText(data, Command.keyStart(data), Command.keyEnd(data)))
        if (Command.fails(data, one.row.main) && CurrentRow.lacksInline(one.row)) draft.want(one)
      }
    }
  }

  /** Runs commands from `start` on, up to one that may have to wait. Returns its position. */
  private runSimple(start: number): number {
    let position = start
    for (; position < this.commands.length; position++) {
      const result = this.results[position] ?? this.simple(position)
      if (result === undefined) break
      this.results[position] = result
    }
    return position
  }

  private simple(position: number): Uint8Array | undefined {
    const { draft } = this
    const data = this.dataAt(position)
    if (draft.access.now.isEnabled && !this.isAllowed(position, data)) return Outcome.denied
    const one = this.keys[position]
    if (one !== undefined) return this.onKey(data, one)
    const entry = this.commands[position]!
    if (LeaseCommand.is(data)) {
      const transaction = LeaseCommand.run(draft.leases, entry)
      return transaction === undefined ? Outcome.done(draft.revision) : void this.setTransaction(position, transaction)
    }
    if (StoreCommand.is(data)) return StoreCommand.run(draft, data)
    return data[0] === Command.tag.access ? this.changeAccess(data, entry.index) : undefined
  }

  /** Runs a command on one key. Undefined for a comparison that fails, and needs the value for its result. */
  private onKey(data: Uint8Array, one: DraftKey): Uint8Array | undefined {
    const { draft } = this
    const row = one.draft
    const exists = CurrentRow.exists(row)
    const first = data[0]!
    if (Command.fails(data, exists ? row.main : 0)) {
      if (!exists) return Outcome.missing(draft.revision)
      return CurrentRow.lacksInline(row) ? undefined : Outcome.differs(draft.revision, one.key, row)
    }
    if (first === Command.tag.put || first === Command.tag.compareAndSwap) {
      if (draft.isFull) return Outcome.refusedPut(draft.space)
      draft.putCommand(one, data, Command.keyLengthOffset(first), Command.keyEnd(data))
    } else if (exists) {
      draft.revision++
      draft.remove(one, 0, false)
    }
    if (first === Command.tag.put) return Outcome.put(draft.revision)
    return first === Command.tag.delete ? Outcome.deleted(draft.revision, exists ? 1 : 0) : Outcome.done(draft.revision)
  }

  private *differs(one: DraftKey): Work<Uint8Array> {
    return Outcome.differs(this.draft.revision, one.key, yield* this.draft.whole(one))
  }

  private *deleteRange(data: Uint8Array, isLast: boolean): Work<Uint8Array> {
    const { draft } = this
    const step = deleteIn(data)
    const count = yield* draft.count(boundsOf(step))
    if (count > Limits.deleteKeysMax && !draft.hasLargeRemovals) return Outcome.rangeTooLarge
    if (count > 0) {
      draft.revision++
      yield* Removal.run(draft, { step, sub: 0 }, count > 1, draft.keysMaxOf(count, isLast))
    }
    return Outcome.deleted(draft.revision, count)
  }

  private changeAccess(data: Uint8Array, index: number): Uint8Array {
    const change = AccessChange.decode(data)
    if (change === undefined) return Outcome.malformed
    const refusal = this.draft.access.run(change, index)
    return refusal === undefined ? Outcome.done(this.draft.revision) : Outcome.accessRefused(refusal)
  }

  /**
   * Whether the writer of a command may make it, when calls are checked. The member that took the command has checked it. So
   * it is checked again only if the rights have changed since, or if it uses leases, whose keys may have changed.
   */
  private isAllowed(position: number, data: Uint8Array): boolean {
    // The others come from members themselves.
    if (data[0]! > Command.tag.transaction) return true
    const writer = this.writers?.[position]
    if (writer === undefined) return false
    if (writer.caller === undefined) return true
    const { access, leases } = this.draft
    const transaction = this.transactions?.[position]
    const isSettled = writer.revision === access.now.revision &&
      (transaction === undefined || !Permits.usesLeases(transaction))
    if (isSettled) return true
    const rights = Access.rightsOf(access.now, writer.caller)
    return transaction === undefined ? Permits.command(rights, data) : Permits.applied(rights, transaction, leases)
  }

  private setTransaction(position: number, transaction: Operation.Transaction): void {
    this.transactions ??= new Array(this.commands.length)
    this.transactions[position] = transaction
  }

  /** Takes the writer off a command. */
  private strip(position: number): Uint8Array {
    const { data } = this.commands[position]!
    if (data[0] !== CallerPrefix.tag) return data
    this.writers ??= new Array(this.commands.length)
    this.stripped ??= new Array(this.commands.length)
    this.writers[position] = CallerPrefix.read(data)
    return this.stripped[position] = data.subarray(CallerPrefix.commandStart(data, 0))
  }

  private dataAt(position: number): Uint8Array {
    return this.stripped?.[position] ?? this.commands[position]!.data
  }
}
