/** All that is stored about one run, in memory. */
import type { Reference } from "../large/Values.ts"
import * as Limits from "@dkv/shards/base/Limits"
import * as Format from "./Format.ts"
import { UnreadEvents } from "./UnreadEvents.ts"

export interface Event extends Format.Event {
  readonly requestId: string
  readonly sentAt: number
}

const comma = 0x2c
const brace = 0x7b

export class Journal {
  start: Format.Row | undefined
  result: Format.Result | undefined
  /** The id of the reply that has the result. */
  replyId: string | undefined
  head: Format.Head | undefined
  output: Format.Row["output"]
  /** Both include what is not committed yet. They are only for the checks of their limits. */
  streamNames: Set<string> | undefined
  labels: Format.Labels["values"] | undefined
  /** An earlier owner of the shard has kept the run. See `owner/RunLocks.ts`. */
  lock: Format.Row | undefined
  /** By `Format.keyOf`. */
  readonly entries: Map<string, Format.Entry> = new Map()
  /** The ids of the rows, for the entries that have one. */
  readonly ids: Map<string, string> = new Map()
  /** The numbers of its chunks, in their order. */
  readonly chunks: Array<number> = []
  readonly events: Map<string, Event> = new Map()
  readonly unread: UnreadEvents
  /** The runs that wait for this one, besides that in its start. */
  readonly parents: Array<Format.Reference> = []
  /** The children that have announced their end. A runner of layout 1 does so before it stores their result. */
  readonly announced: Set<string> = new Set()
  /** The mod revisions of its keys in the store. */
  readonly revisions: Map<string, number> = new Map()
  /** It has all that was stored up to this revision. */
  readonly revision: number
  /** Its size in the store, without the unread events. */
  bytes = 0
  /** About the size of the results that have no reference yet. */
  unpackedBytes = 0
  hasLayout1Steps = false
  /** The large values of its start, its steps and its single events. */
  private readonly counted = new Set<Reference>()
  private isUnseeded = false
  private values = 0
  private held: Format.Entry | undefined

  constructor(revision: number, unread: UnreadEvents = new UnreadEvents(revision)) {
    this.unread = unread
    this.revision = revision
  }

  /** About its size in memory. Each value in JSON takes a few words once it is parsed, and the body has a copy. */
  get weight(): number {
    return this.bytes + this.unpackedBytes + 48 * this.values + this.unread.weight
  }

  get hasLarge(): boolean {
    return this.counted.size > 0
  }

  /** All large values that its body may need. */
  get large(): Array<Reference> {
    return [...this.counted, ...this.unread.large]
  }

  /** See `requests/Seeds.ts`. */
  get seed(): string | undefined {
    return this.isUnseeded ? undefined : this.start?.seed
  }

  get isInterrupted(): boolean {
    return this.events.has(Format.control.interrupt)
  }

  /** The one that an operator has chosen. */
  get interruptMode(): Format.InterruptMode | undefined {
    const { exit } = this.events.get(Format.control.interrupt) ?? {}
    const given = exit?._tag === "Success" ? exit.value : undefined
    return Format.interruptModes.findLast((mode) => given === mode || this.events.has(Format.control[mode]))
  }

  /** The places of its open steps in their limits. */
  get tickets(): Array<NonNullable<Format.Entry["ticket"]>> {
    return [...this.entries.values()].flatMap(({ exit, ticket }) => exit === undefined ? ticket ?? [] : [])
  }

  get isUndoing(): boolean {
    return this.head?.undoing !== undefined || this.events.has(Format.control.compensating)
  }

  /** Whether steps may have been undone. A failed run of layout 1 does not show that, so it counts. */
  get hasUndone(): boolean {
    // A `catch` may take steps in a run without compensations.
    const isThrown = this.entries.get(Format.memoKeyOf(Format.turnMemos.undo))?.isThrown === true
    if (isThrown && this.entries.values().some(({ isUndo, kind }) => isUndo && kind !== "marker")) return true
    return this.head?.undoing?.hasCompensations ??
      (this.isUndoing || (this.hasLayout1Steps && Format.statusOf(this.result, this.head) === "failed"))
  }

  get hasCleanupSteps(): boolean {
    return this.entries.values().some(({ isCleanup }) => isCleanup)
  }

  /** In layouts 2 to 4: the step whose result has failed the body beside other steps. Its `failure` is the result of the run. */
  get heldCause(): Format.Entry | undefined {
    return this.held
  }

  get isFull(): boolean {
    return this.entries.size > Limits.journalStepsMax || this.bytes >= Limits.journalBytesMax
  }

  /** The steps in the order of their results. Those that the body has not got come last. */
  get inOrder(): Array<Format.Entry> {
    const last = Number.MAX_SAFE_INTEGER
    return [...this.entries.values()].sort((one, other) =>
      (one.position ?? last) - (other.position ?? last) || one.startedAt - other.startedAt
    )
  }

  set(entry: Format.Entry): void {
    this.entries.set(Format.keyOf(entry), entry)
    if (entry.failure !== undefined) this.held = entry
    for (const reference of Format.largeOf(entry)) this.countLarge(reference)
  }

  countLarge(reference: Reference | undefined): void {
    if (reference === undefined || this.counted.has(reference)) return
    this.counted.add(reference)
    this.bytes += reference.bytes
    this.values += Math.ceil(reference.bytes / 48)
  }

  count(json: Uint8Array): void {
    let values = 0
    for (let at = 0; at < json.length; at++) if (json[at] === comma || json[at] === brace) values++
    this.bytes += json.length
    this.values += values
  }

  add(key: string, row: Format.Row, revision: number): void {
    const { entry, envelope: { payload, requestId, tag }, head } = row
    if (row.key !== undefined) this.revisions.set(key, revision)
    if (row.queued === undefined) this.countLarge(row.large ?? Format.largeEventOf(row))
    if (entry !== undefined) {
      this.set(entry)
      this.ids.set(Format.keyOf(entry), requestId)
    } else if (row.entries !== undefined) {
      this.chunks.push(Number(row.key))
      for (const one of row.entries) if (!this.ids.has(Format.keyOf(one))) this.set(one)
    } else if (head !== undefined) this.head = head
    else if (row.output !== undefined) this.output = row.output
    else if (tag === "run") this.start = row
    else if (tag === Format.unseededTag) this.isUnseeded = true
    else if (tag === "lock") this.lock = row
    else if (tag === "activity") this.ids.set(`activity/${row.key}`, requestId)
    else if (tag === "deferred") {
      this.events.set(row.key!, {
        ...payload as Format.Event,
        requestId,
        sentAt: row.sentAt ?? Format.timeOf(requestId)
      })
    } else if (tag === "parent") this.parents.push(payload as Format.Reference)
    else if (tag === "resume" && row.key !== undefined) this.announced.add(row.key)
  }
}
