/**
 * What a body sees of the process in its turns. The clock stands still, and chance comes from the seed of the run. So each replay gets
 * the same values. What cannot be repeated is a _breach_, and pauses the run.
 */
import { hash } from "node:crypto"
import * as AsyncContexts from "@dkv/shards/base/AsyncContexts"
import * as CallSites from "@dkv/shards/base/CallSites"
import * as Limits from "@dkv/shards/base/Limits"
import type { Answers } from "./Globals.ts"
import * as Requests from "./Requests.ts"
import * as Slices from "./Slices.ts"

export interface Moment {
  readonly at: number
}

/** A library may be far below the line that has called it. */
const depth = 40

/** One request starts dozens of resources, and a stack is slow. */
const placesMax = 16

/** Those of one body. Mutable. */
export class Surroundings implements Answers {
  /** The first thing that the body must not do, with its line and the remedy. */
  breach: string | undefined
  /** The values that the program itself has drawn in this turn. */
  draws = 0
  /** Above 0, chance is real. That is for values that are stored, such as the defaults in a payload. */
  realChances = 0
  private readonly body: object
  /** That of the present turn. */
  private readonly seed: () => string
  private moment: Moment = { at: 0 }
  /** Of the clock, in this turn. */
  reads = 0
  private loopEndsAt = 0
  private mayDrawBytes = false
  private sequences: Map<string, number> | undefined

  /** Where the body has last started a timer or I/O. */
  private outsideWork: CallSites.Place | undefined
  private places = 0

  constructor(body: object, seed: () => string) {
    this.body = body
    this.seed = seed
  }

  /** Whether the body has started a timer or I/O in this turn. */
  get hasOutsideWork(): boolean {
    return this.places > 0
  }

  get isOpen(): boolean {
    return Slices.current()?.answers === this
  }

  /** Returns false for a further slice of the same turn, which continues its sequences. */
  enter(moment: Moment): boolean {
    if (moment === this.moment) return false
    this.moment = moment
    this.sequences = undefined
    this.draws = this.reads = this.places = 0
    return true
  }

  now(callee: Function): number | undefined {
    if (!this.isCalling) return undefined
    // A sort may read it millions of times.
    if (++this.reads === Limits.clockReads) this.loopEndsAt = Slices.elapsed() + Limits.clockLoopMillis
    if (this.reads <= Limits.clockReads || Slices.elapsed() < this.loopEndsAt) return this.moment.at
    this.report(callee, "waits for the clock, which stands still between two operations: use a sleep of the run")
    // Only an error ends such a loop.
    throw new Error(this.breach)
  }

  /** Each package has its own sequences, so a tracer cannot shift the values of the program. Stored runs rely on their names. */
  draw(kind: string, callee: Function): Buffer | undefined {
    return this.isCalling && this.realChances === 0 ? this.next(kind, CallSites.packageOfCaller(callee)) : undefined
  }

  next(kind: string, library?: string): Buffer {
    const name = `${library ?? ""}/${kind}`
    const count = ((this.sequences ??= new Map()).get(name) ?? 0) + 1
    this.sequences.set(name, count)
    if (library === undefined) this.draws++
    return hash("sha256", `${this.seed()}/${name}/${count}`, "buffer")
  }

  withRealChance<A>(code: () => A): A {
    this.realChances++
    try {
      return code()
    } finally {
      this.realChances--
    }
  }

  /** For values that are stored, and that should still come from the seed where they can. */
  withRandomBytes<A>(code: () => A): A {
    this.mayDrawBytes = true
    try {
      return code()
    } finally {
      this.mayDrawBytes = false
    }
  }

  onRandomBytes(callee: Function): void {
    if (!this.isCalling || this.realChances > 0 || this.mayDrawBytes) return
    this.report(
      callee,
      "draws random bytes, so each replay would get other ones: use randomUUID(), or move that into a step"
    )
  }

  onRequest(what: string, callee: Function): void {
    if (!this.isCalling) return
    this.report(callee, `${what}, which each replay would repeat. Nothing was sent: move it into a step`)
    Requests.refuseAll(this.body)
  }

  onOutsideWork(callee: Function): void {
    if (this.isCalling && this.places++ < placesMax) this.outsideWork = CallSites.capture(callee, depth)
  }

  /** The body awaits no operation, and has not ended. */
  whyStalled(after: string | undefined): string {
    const line = this.outsideWork && CallSites.lineOf(this.outsideWork)
    return textOf(
      line,
      `awaits ${foreign}${line === undefined && after !== undefined ? `, after ${after}` : ""}${remedy}`
    )
  }

  /** The body goes on outside of its turns. */
  whyWoken(): string {
    const started = this.outsideWork && CallSites.lineOf(this.outsideWork)
    const woken = CallSites.lineOf(CallSites.capture(undefined, depth))
    const where = started !== undefined && woken !== undefined ? `, and has gone on at ${woken}` : ""
    return textOf(started ?? woken, `was woken by ${foreign}${where}${remedy}`)
  }

  /** The body may have woken a step, another run, or any code of the program within its own slice. */
  private get isCalling(): boolean {
    return AsyncContexts.current()?.body === this.body
  }

  private report(callee: Function, text: string): void {
    this.breach ??= textOf(CallSites.lineOf(CallSites.capture(callee, depth)), text)
  }
}

export const textOf = (line: string | undefined, text: string): string =>
  `${line === undefined ? "" : `${line}: `}its body ${text}`

const foreign = "something that does not come from the run, such as a timer, I/O or a shared lock"

const remedy = ". A replay could not repeat that: move it into a step, or use a sleep of the run"
