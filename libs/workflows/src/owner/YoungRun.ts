/** The state of a run whose steps go to the shared journal (`journal/SharedJournal.ts`). */
import * as Limits from "@dkv/shards/base/Limits"
import type { Lock } from "@dkv/shards/storage/Commits"
import { Claim, type Line } from "@dkv/shards/storage/JournalSlots"
import type { Entity } from "@dkv/shards/storage/Layout"
import * as Format from "../journal/Format.ts"
import * as SharedJournal from "../journal/SharedJournal.ts"
import type { Reply } from "../starts/OfferedStart.ts"

export interface Keeper {
  /** Whether the shared journal takes further lines. */
  readonly isOpen: () => boolean
  readonly onEnd: (run: YoungRun) => void
}

/** Mutable. */
export class YoungRun {
  /** The prefix of its mailbox. */
  readonly mailbox: string
  readonly lock: Lock
  readonly claim: Claim = new Claim()
  /** The mod revision of its start, or 0 until a direct start has committed. */
  revision: number
  /** The start of a run that has no message in the inbox. */
  direct: Format.Row | undefined
  /** Answers its caller at the end of its youth, if that takes the result. */
  answer: ((reply: Reply) => void) | undefined
  /** It was there at the last look for old runs. */
  isOld = false
  private readonly keeper: Keeper
  private onExpiry: (() => void) | undefined
  private readonly head: string
  /** The newest entry of each step in its lines, and the entries for the next line as JSON. */
  private readonly entries = new Map<string, Format.Entry>()
  private readonly next: Array<string> = []
  private bytes = 0
  private isClosed = false
  private isSpilled = false

  constructor(keeper: Keeper, mailbox: string, lock: Lock, run: Entity, revision: number) {
    this.keeper = keeper
    this.mailbox = mailbox
    this.lock = lock
    this.revision = revision
    this.head = SharedJournal.headOf(lock, run)
  }

  /** Whether something of the run is only in lines. */
  get hasLines(): boolean {
    return !this.isSpilled && (this.direct !== undefined || this.entries.size > 0)
  }

  /** Whether a round has taken the run. */
  get isHeld(): boolean {
    return this.onExpiry !== undefined
  }

  /** Asks its round to give keys to the steps. */
  expire(): void {
    this.onExpiry?.()
  }

  /** A round takes the run. `onExpiry` asks it to give keys to the steps. */
  hold(onExpiry: () => void): void {
    this.onExpiry = onExpiry
  }

  /** Returns false if the entry needs a key of its own. */
  add(entry: Format.Entry): boolean {
    // Other processes read the entries of children. A taken event must not be deleted twice, and a ticket outlasts the pass.
    if (this.isClosed || entry.kind === "child" || (entry.child ?? entry.taken ?? entry.ticket) !== undefined) {
      return false
    }
    if (this.entries.size >= Limits.youngEntriesMax || !this.keeper.isOpen()) return false
    const json = JSON.stringify(entry)
    this.bytes += Buffer.byteLength(json)
    if (this.bytes > Limits.youngBytesMax) return false
    this.entries.set(Format.keyOf(entry), entry)
    this.next.push(json)
    return true
  }

  /** The line for the commit that is being made. */
  takeLine(): Line | undefined {
    if (this.next.length === 0) return undefined
    return this.lineOf(this.revision, this.next.splice(0))
  }

  /** The line for the commit of a direct start. */
  lineOfStart(start: Format.Row): Line {
    this.direct = start
    return this.lineOf(start.envelope.requestId, [])
  }

  /** It takes no further entries. Without a line, that ends its youth. */
  close(): void {
    this.isClosed = true
    if (!this.isSpilled && !this.hasLines) this.end()
  }

  /** Returns the entries of its lines, for the commit that writes its start again. Call `end` after that commit. */
  takeAll(): Iterable<Format.Entry> {
    this.isClosed = this.isSpilled = true
    this.next.length = 0
    return this.entries.values()
  }

  /** None of its lines counts any more. Without a `reply`, only the store shows what has become of the run. */
  end(reply: Reply = "unknown"): void {
    const { answer } = this
    this.isClosed = true
    this.answer = undefined
    this.keeper.onEnd(this)
    // See `OwnedRun.release`.
    this.onExpiry &&= ignore
    this.entries.clear()
    answer?.(reply)
  }

  private lineOf(start: number | string, entries: ReadonlyArray<string>): Line {
    const json = SharedJournal.encode(this.head, start, entries)
    return { json, bytes: Buffer.byteLength(json), claim: this.claim }
  }
}

const ignore = (): void => {}
