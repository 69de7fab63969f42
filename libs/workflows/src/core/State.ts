/**
 * The state of one pass, with the operations that several rules share. Only the rules of `Core` change it, but the owner adds events to
 * the journal before it sends a `Wake`.
 */
import { hash } from "node:crypto"
import type { Grace } from "@dkv/shards/placement/Holds"
import * as Format from "../journal/Format.ts"
import type { Journal } from "../journal/Journal.ts"
import type { Action, Note } from "./Action.ts"
import { Cursor } from "./Cursor.ts"
import { Numbering } from "./Numbering.ts"
import type { Outcome, Phase, Waits } from "./Phase.ts"
import type { Request, Step } from "./Step.ts"
import { StepTable } from "./StepTable.ts"
import * as OlderEntries from "../journal/OlderEntries.ts"
import type { Turn } from "./Turn.ts"

/** If a rule of the core is broken, the pass ends, and its run is blocked. */
export function invariant(condition: boolean, message: string): asserts condition {
  if (!condition) throw new Error(message)
}

type Named = Pick<Request, "firstName" | "kind" | "name">

/** A body has returned, and may have meant something else. Its run pauses until an operator has excused the `key`. */
export interface Doubt {
  readonly key: string
  readonly text: string
}

export interface Setting {
  /** Whether the open steps may have begun in a pass that was cut off. */
  readonly followsCrash: boolean
  /** The guards that are true, although the run has passed them. See `Guards.ts`. */
  readonly assumed: ReadonlySet<string>
  /** In a strict test, only a replay may succeed. Otherwise the turns after the last wait would never be replayed. */
  readonly replaysAtEnd: boolean
  /** The end of the last hold of its workflow. See `Waits.ts`. */
  readonly releasedAt?: number
  readonly grace?: Grace | undefined
  /** Whether the body has added one. */
  readonly hasFinalizers: () => boolean
  readonly doubts: () => ReadonlyArray<Doubt>
}

export class State implements Setting {
  readonly journal: Journal
  readonly followsCrash: boolean
  readonly assumed: ReadonlySet<string>
  readonly replaysAtEnd: boolean
  readonly releasedAt: number
  readonly grace: Grace | undefined
  readonly hasFinalizers: () => boolean
  readonly doubts: () => ReadonlyArray<Doubt>
  readonly cursor: Cursor
  readonly numbering: Numbering = new Numbering()
  readonly steps: StepTable = new StepTable()
  /** The keys of the steps whose backoff an operator has ended. */
  readonly hurried: Set<string> = new Set()
  readonly olderTimers: OlderEntries.Timers | undefined
  phase: Phase
  /** The present turn, or the last one. */
  turn!: Turn
  /** Whether the body has a result, and has not reported its rest. */
  isBodyBusy = true
  /** Whether recorded turns may still follow. */
  isReplaying = true

  /** The time of the present input, a random number in [0, 1) for it, and its actions. */
  now = 0
  jitter = 0
  actions: Array<Action> = []

  /** The step whose result the body has got last, and those that it has stopped waiting for since. */
  last: Step | undefined
  readonly dropped: Set<Step> = new Set()
  /** By their keys: the dropped steps whose results may still lead to compensations, and those that are yet to get them. */
  readonly left: Map<string, Step> = new Map()
  late: Array<Step> | undefined
  /** The replay has stopped for this step. See `Unstored.ts`. */
  repeat: Step | undefined
  /** The keys of the waits whose events the body has got. */
  readonly received: Set<string> = new Set()

  /** What commits at the end of the replay, or of a new turn: entries, the answers of guards, changed turns, and waits that give their events back. */
  readonly unrecorded: Set<Step> = new Set()
  readonly markers: Array<Format.Entry> = []
  readonly unused: Array<Format.Entry> = []
  /** The answers of `since`, and the guards that are false only because the journal lacks them. */
  readonly answers: Map<string, boolean> = new Map()
  readonly guessed: Array<string> = []

  /** No waiting step is due before this time. */
  dueAt = Infinity
  /** Whether this pass has stored a new turn. */
  hasRecorded = false
  isClosing = false
  /** The tickets that this pass has made. */
  tickets = 0
  /** The reads of states since the run has begun to stop. */
  lateReads = 0

  constructor(
    journal: Journal,
    { assumed, doubts, followsCrash, grace, hasFinalizers, releasedAt = 0, replaysAtEnd }: Setting
  ) {
    this.journal = journal
    this.followsCrash = followsCrash && !journal.isUndoing
    this.assumed = assumed
    this.replaysAtEnd = replaysAtEnd
    this.releasedAt = releasedAt
    this.grace = grace
    this.hasFinalizers = hasFinalizers
    this.doubts = doubts
    this.cursor = new Cursor(journal)
    this.olderTimers = journal.entries.values().some(({ readings }) => readings)
      ? new OlderEntries.Timers(journal)
      : undefined
    const isStopping = journal.isInterrupted || journal.isUndoing || journal.heldCause !== undefined
    this.phase = isStopping ? { _tag: "Stopping", end: undefined } : { _tag: "Running" }
  }

  /** Whether the finalizers run, also after a success. `journal.isUndoing` is true only once the run cannot succeed. */
  get isUndoing(): boolean {
    return this.phase._tag === "Undoing"
  }

  get hasBodyEnded(): boolean {
    return this.phase._tag === "Stopping" && this.phase.end !== undefined
  }

  /** Whether steps may start. In `Stopping`, most then find that they are unwanted. A step within another one always may, because that one needs it to end. */
  get startsWork(): boolean {
    return !this.isClosing && (this.phase._tag === "Running" || this.phase._tag === "Stopping" || this.isUndoing)
  }

  /** Whether the run stops, and does not need this step for that.  */
  stops(step: Step): boolean {
    return (this.phase._tag === "Stopping" || this.isUndoing) && step.entry.isUndo !== true &&
      !step.isProtected
  }

  /** Whether the run has no use for the result of a step. One within another step is needed, unless that is only reopened. */
  isUnwanted(step: Step): boolean {
    const { isAwaited, isProtected, parent } = step
    if (!isAwaited) return true
    return parent === undefined ? this.stops(step) : parent.isReopened && parent.state === "working" && !isProtected
  }

  /** Whether a step may have begun, here or before, and its entry does not show that. */
  get isInDoubt(): boolean {
    const { new: unstarted, storing, working } = this.steps.in
    return working.size + storing.size > 0 || this.steps.ready.some(({ isUnsaved }) => isUnsaved) ||
      this.turn.step?.isUnsaved === true || unstarted.values().some(({ isInDoubt }) => isInDoubt) ||
      (this.followsCrash && this.isReplaying)
  }

  get waits(): Waits {
    const waiting = [...this.steps.in.waiting]
    const isDue = this.steps.ready.length > 0 || (this.steps.in.new.size > 0 && !this.isReplaying) ||
      this.steps.in.parked.values().some(({ suspension }) => suspension === "over")
    const wakeAt = isDue ? 0 : waiting.reduce((first, { wakeAt = Infinity }) => Math.min(first, wakeAt), Infinity)
    const isInDoubt = this.followsCrash && this.isReplaying
    return { entries: waiting.map(({ entry }) => entry), isInDoubt, wakeAt: wakeAt < Infinity ? wakeAt : undefined }
  }

  act(...actions: ReadonlyArray<Action>): void {
    this.actions.push(...actions)
  }

  /** Stores an entry before any further work begins. */
  note(entry: Format.Entry): void {
    this.noteAll({ _tag: "Note", entries: [entry] })
  }

  noteAll(note: Note): void {
    for (const entry of note.entries) this.journal.entries.set(Format.keyOf(entry), entry)
    if (note.turn !== undefined) this.journal.entries.set(Format.keyOf(note.turn), note.turn)
    this.act(note)
  }

  /** The same for fields of an open step. */
  save(step: Step, fields: Partial<Format.Entry>): void {
    this.note(step.entry = { ...step.entry, ...fields })
  }

  /** The idempotency key of a step: the same for all its attempts, and for no other step. */
  keyOf({ entry, request }: { readonly entry: Format.Entry; readonly request: Named }): string {
    const { envelope: { address, requestId }, origin = requestId } = this.journal.start!
    const { head, seed = origin } = this.journal
    const step = `${request.kind}/${request.firstName ?? request.name}`
    return entry.attempts?.key ??
      hash("sha256", `${address.entityId}/${seed}/${head?.generation ?? 0}/${step}`).slice(0, 32)
  }

  waitUntil(step: Step, wakeAt: number | undefined): void {
    step.wakeAt = wakeAt
    this.dueAt = Math.min(this.dueAt, wakeAt ?? Infinity)
    this.steps.move(step, "waiting")
  }

  /** The first outcome counts. */
  drain(outcome: Outcome): void {
    if (this.phase._tag !== "Draining") this.phase = { _tag: "Draining", outcome }
  }
}
