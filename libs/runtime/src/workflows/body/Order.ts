/**
 * Gaps may end in another order in each replay, or not at all. So the first pass that undoes a run stores its finalizers:
 *
 *     Two branches pay, await a promise, and add a call that refunds. A swap after the first refund would repeat it, and skip the second.
 *
 * A finalizer is known by its _origin_. That is the position of the result before it, or 0. For the option `undo`, it is the negative
 * position of its step. Finalizers with the same origin have a number.
 */
import { Effect } from "effect"
import type { Input } from "../core/Input.ts"
import type { State } from "../core/State.ts"
import * as Format from "../journal/Format.ts"
import type { Finalizer, Finalizers } from "./Finalizers.ts"

/** What this file needs of `Body.ts`. */
export interface Body {
  readonly state: State
  readonly host: { readonly input: (input: Input) => void }
  readonly finalizers: Finalizers
  readonly instance: { readonly abandoned: boolean }
  readonly block: (reason: string) => void
}

/** Without a finalizer, this replay lacks one that is stored. */
interface Slot {
  readonly origin: number
  readonly number: number
  readonly finalizer?: Finalizer
}

export const lacksCompensation: string =
  "goes on without a compensation that its body has once added after a lock or a promise. " +
  "Unless new code has removed that compensation, move the wait into a step"

/** Mutable. */
export class Order {
  /** A text is the key of a step with the option `undo`. */
  readonly origins: Map<Finalizer, number | string> = new Map()
  hasBranches = false
  /** Whether a gap has had a part in the order. If it has not in either pass, the body repeats that by itself. */
  hasGaps = false
  private readonly body: Body

  constructor(body: Body) {
    this.body = body
  }

  /** The stored origins that this pass has yet to come to. */
  get lacking(): ReadonlySet<number> {
    const { slots } = match(this.present, this.stored?.order ?? [])
    return new Set(slots.flatMap(({ finalizer, origin }) => finalizer === undefined ? origin : []))
  }

  /** Called before the finalizers of an undoing run. */
  keep(): void {
    const { body: { finalizers, state: { journal } }, present, stored } = this
    if (stored === undefined) {
      if ((this.hasBranches || this.hasGaps) && present.length > 0 && !journal.hasUndoSteps) this.store(present)
      return
    }
    this.hasGaps ||= stored.hasGaps === true
    if (!this.hasGaps || stored.isSkipped) return
    const slots = new Set(arrange(present, stored.order!))
    if (slots.size > stored.order!.length) this.store(slots)
    finalizers.replace(
      new Set(present.map(({ finalizer }) => finalizer!)),
      Array.from(slots, (slot) => slot.finalizer ?? (() => this.passBy(slot, slots)))
    )
  }

  /** It is the turn of a compensation that is missing. If that has begun before, the next one would take its records. */
  private passBy(slot: Slot, slots: Set<Slot>): Effect.Effect<void> {
    const { body, body: { instance, state: { isBeyondJournal, journal } } } = this
    if (instance.abandoned || slot.origin < 0) return Effect.void
    if (!isBeyondJournal) return Effect.sync(() => body.block(unfit))
    slots.delete(slot)
    this.store(slots)
    return Effect.logWarning(`the replay of ${Format.titleOf(journal.start!)} ${lacksCompensation}`)
  }

  private store(slots: Iterable<Slot>): void {
    this.body.host.input({
      _tag: "Ordered",
      order: Array.from(slots, ({ number, origin }) => [origin, number] as const),
      hasGaps: this.hasGaps
    })
  }

  private get stored(): Format.Entry | undefined {
    return this.body.state.journal.entries.get(Format.keyOf(Format.orderStep))
  }

  private get present(): ReadonlyArray<Slot> {
    const { entries } = this.body.state.journal
    const counts = new Map<number, number>()
    return [...this.origins].flatMap(([finalizer, given]) => {
      if (typeof finalizer === "object" && finalizer.state._tag !== "Open") return []
      if (typeof given === "string" && entries.get(given)?.position === undefined) return []
      const origin = typeof given === "string" ? -entries.get(given)!.position! : given
      const number = (counts.get(origin) ?? 0) + 1
      counts.set(origin, number)
      return { origin, number, finalizer }
    })
  }
}

/**
 * Puts finalizers into the stored order. An origin may change, as after a deploy, so unknown compensations fill the empty slots.
 * Those that remain come first. They thus run last, and take the number of no recorded call.
 */
const arrange = (present: ReadonlyArray<Slot>, order: Format.Order): Array<Slot> => {
  const { slots, unknown } = match(present, order)
  const compensations = unknown.values().filter(({ origin }) => origin >= 0)
  const filled = slots.map((slot) =>
    slot.finalizer !== undefined || slot.origin < 0 ? slot : compensations.next().value ?? slot
  )
  return [...unknown.difference(new Set(filled)), ...filled]
}

const match = (
  present: ReadonlyArray<Slot>,
  order: Format.Order
): { readonly slots: Array<Slot>; readonly unknown: Set<Slot> } => {
  const byId = new Map(present.map((slot) => [`${slot.origin}#${slot.number}`, slot]))
  const slots = order.map(([origin, number]) => byId.get(`${origin}#${number}`) ?? { origin, number })
  return { slots, unknown: new Set(present).difference(new Set(slots)) }
}

const unfit = "its replay lacks a compensation that its undoing has begun with. A promise before it may have failed, " +
  `and dkv tries again. Deploy code that comes to it. If it has had no step, you can instead skip the step "${Format.orderStep.name}"`
