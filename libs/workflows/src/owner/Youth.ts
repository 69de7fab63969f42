/** Decides whether a round of a run is young (`YoungRun.ts`), and sees to it that no line outlasts that round. */
import { Effect } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import type { InboxEntry } from "@dkv/shards/delivery/inbox/Mailboxes"
import type { Lock } from "@dkv/shards/storage/Commits"
import type { Address, Layout } from "@dkv/shards/storage/Layout"
import { Journal } from "../journal/Journal.ts"
import * as SharedJournal from "../journal/SharedJournal.ts"
import type { RunWrites } from "./RunWrites.ts"
import type { Writer } from "./Writer.ts"
import type { YoungRun } from "./YoungRun.ts"
import type { YoungRuns } from "./YoungRuns.ts"

export interface Place {
  readonly youngRuns: YoungRuns
  readonly layout: Layout
  readonly lock: Lock
  readonly address: Address
  /** The prefix of its mailbox. */
  readonly mailbox: string
}

/** That of one round. Mutable. */
export class Youth {
  private readonly place: Place
  private run: YoungRun | undefined
  private revision = 0
  private writing: { readonly writer: Writer; readonly rows: RunWrites } | undefined
  private isEnded = false

  constructor(place: Place) {
    this.place = place
  }

  /** Returns the journal of a direct start. For any other run, it calls `read` once the lines of an earlier round have keys. */
  load(start: InboxEntry | undefined, read: () => Effect.Effect<Journal>): Effect.Effect<Journal> {
    const { mailbox, youngRuns } = this.place
    const run = youngRuns.get(mailbox)
    if (run === undefined) return read()
    if (start?.isDirect !== true || start.created !== run.revision || run.claim.isWithdrawn) {
      return Effect.flatMap(youngRuns.expire(run), read)
    }
    run.hold(() => run.close())
    this.run = run
    // An actor may have sent an event in the commit of the start.
    const journal = new Journal(run.revision - 1)
    journal.add(this.startKey, run.direct!, run.revision)
    return Effect.succeed(journal)
  }

  /** A run is young in a round that begins with nothing but its start. */
  begin(journal: Journal, start: InboxEntry | undefined): YoungRun | undefined {
    const { address, lock, mailbox, youngRuns } = this.place
    if (!SharedJournal.mayHaveLines(journal)) return undefined
    this.revision = this.run?.revision ?? journal.revisions.get(this.startKey)!
    const isNew = (journal.head ?? journal.start!.steps) === undefined && !youngRuns.isExcluded(lock, this.revision)
    const isSmall = start !== undefined && start.bytes <= Limits.youngBytesMax
    return this.run ??= isNew && isSmall ? youngRuns.add(mailbox, lock, address, this.revision) : undefined
  }

  /** From now on, `end` uses the writer of the round. */
  attach(writer: Writer, rows: RunWrites): void {
    this.writing = { writer, rows }
    this.run?.hold(this.end)
  }

  /** Later steps get keys of their own. Earlier ones get theirs before the next write that is added. */
  readonly end = (): void => {
    const { isEnded, run, writing } = this
    if (run === undefined || isEnded) return
    this.isEnded = true
    run.close()
    if (run.hasLines) writing!.writer.add({ fill: (changes) => writing!.rows.spill(changes) })
  }

  /** The round is over, in order or by an interrupt. */
  leave(): void {
    const { lock, youngRuns } = this.place
    if (this.writing?.writer.isIdle === false) youngRuns.exclude(lock, this.revision)
    if (this.run !== undefined) youngRuns.abandon(this.run)
  }

  private get startKey(): string {
    return this.place.layout.keyed(this.place.address, "run", "")
  }
}
