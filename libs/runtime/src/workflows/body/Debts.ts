/**
 * A replay _owes_ the compensations that the body has once added behind a gap:
 *
 *     In `all(withCompensation(tap(pay, audit), refund), cancel)`, `cancel` comes a day later. In a replay it overtakes `audit`.
 *
 * That matters only for the undoing. So a pass that lacks one leaves the undoing to the next, which waits for them between its results.
 */
import { Fiber, type Scope } from "effect"
import * as Limits from "../../base/Limits.ts"
import type { Input } from "../core/Input.ts"
import type { State } from "../core/State.ts"
import type * as Exits from "../journal/Exits.ts"
import type { AsyncDriver } from "./AsyncDriver.ts"
import type { Fibers } from "./Fibers.ts"
import type { Finalizers, Undo } from "./Finalizers.ts"
import type { Gaps } from "./Gaps.ts"
import type { Order } from "./Order.ts"
import type { Overtaking } from "./Overtaking.ts"
import type { Patience } from "./Patience.ts"
import type { Trail } from "./Trail.ts"
import type { AnyFiber } from "./Tree.ts"

/** What this file needs of `Body.ts`. */
export interface Body {
  readonly state: State
  readonly host: { readonly input: (input: Input) => void }
  readonly finalizers: Finalizers
  readonly fibers: Fibers
  readonly gaps: Gaps
  readonly order: Order
  readonly trail: Trail | undefined
  readonly patience: Patience
  readonly overtaking: Overtaking | undefined
  readonly driver: AsyncDriver | undefined
  readonly fiber: AnyFiber | undefined
  readonly exit: Exits.Any | undefined
  readonly waiters: ReadonlyMap<string, unknown>
  readonly timers: number
  readonly isTrial: boolean
}

/** Mutable. */
export class Debts {
  private readonly body: Body
  /** The compensations that have followed a gap, and how many of them the next result waits for. */
  private total = 0
  private due = 0
  /** The compensations that the last result still has to lead to, if the body has once gone on without it. */
  private unseen: { readonly trail: Trail; readonly count: number } | undefined
  /** What a wait has not brought. New code may have fewer compensations. */
  private forgiven = 0
  private hasRested = false

  constructor(body: Body) {
    this.body = body
  }

  get isOpen(): boolean {
    const { due, total, unseen } = this
    return total < due || (unseen !== undefined && unseen.trail.compensations < unseen.count)
  }

  onResult(trail: Trail, count: number | undefined): void {
    const { isHeld, isInOrder, lateCompensations = 0 } = trail.step.entry
    const { isTrial, overtaking, state: { journal } } = this.body
    // A pass with a held failure decides where the branches stop, so it must take the same way as the undoing.
    // If it gets all results in their order, it is enough that none overtakes the failure.
    const isCareful = !isTrial && (journal.isUndoing || overtaking !== undefined || isHeld === true)
    const isOwed = isCareful && lateCompensations > 0 && !trail.step.isRepeat
    // A held result comes after others that have once followed it.
    this.due = !isOwed ? 0 : isHeld && !isInOrder ? this.total + 1 : lateCompensations - this.forgiven
    this.unseen = count === undefined ? undefined : { trail, count }
    this.hasRested = false
  }

  onRest(): void {
    this.hasRested = true
  }

  /** The scope for the next compensation of this fiber. */
  scopeFor(fiber: AnyFiber): Scope.Closeable {
    const { driver, fiber: first, finalizers, gaps, host, order, timers, trail: last, waiters } = this.body
    const trail = this.trailOf(fiber)
    const { scope } = finalizers
    const origin = driver === undefined ? gaps.originOf(fiber) : (trail ?? last)?.step.entry.position
    order.add(scope, origin ?? 0, this.followsGap(trail))
    if (trail?.scopes.at(-1) === scope) return scope
    trail?.scopes.push(scope)
    const isLate = this.followsGap(trail) || driver?.hasOutsideWork === true
    // An async function counts all, because nothing shows that a replay has had no need to wait.
    if ((!isLate && driver === undefined) || (trail !== undefined && trail === this.unseen?.trail)) return scope
    // No result can overtake a body that has only one branch.
    const isAlone = waiters.size + timers === 0 && (driver === undefined ? fiber === first : trail?.hasGap !== true)
    host.input({ _tag: "LateCompensation", total: ++this.total, isSafe: isAlone || !isLate })
    return scope
  }

  /** Adds the option `undo` of the step with this key. */
  addUndo(key: string, undo: Undo): void {
    const { finalizers, order } = this.body
    finalizers.addUndo(undo)
    order.add(undo, key, this.followsGap(this.trailOf(Fiber.getCurrent())))
  }

  /** Whether the body must not get a result yet. It is `overdue` once. */
  check(): "none" | "open" | "overdue" {
    const { body: { driver, exit, fibers, gaps, patience, state: { phase }, trail: last }, due, total } = this
    if (!this.isOpen) return "none"
    const gap = gaps.find((trail) => trail === last)
    if (gap === "paused" || gap === "lock") fibers.resume()
    const mayCome = exit === undefined && (phase._tag === "Running" || phase._tag === "Stopping") &&
      (driver !== undefined || gaps.isOpen)
    if (mayCome && patience.lasts(Limits.briefMillis)) return "open"
    this.forgiven += Math.max(0, due - total)
    this.due = 0
    this.unseen = undefined
    return mayCome ? "overdue" : "none"
  }

  private trailOf(fiber: AnyFiber | undefined): Trail | undefined {
    const { driver, gaps } = this.body
    return driver === undefined ? fiber && gaps.trailOf(fiber) : driver.gaps.trail
  }

  private followsGap(trail: Trail | undefined): boolean {
    return trail?.hasGap === true || this.hasRested
  }
}
