/**
 * While the cause of a failure is held, the loser of its race wins the replay. The code after that race is then _astray_. It may
 * add compensations, but must start no work, although other uninterruptible parts still run:
 *
 *     In `raceFirst(pay, cancel)` and then `uninterruptible(ship)`, `cancel` has failed. The result of `pay` must not start `ship`.
 *
 * A failure goes from its fiber through all its ancestors. So an ancestor that goes on without it is astray. So are the fibers
 * that it forks from then on, and one that joins it.
 */
import { Exit } from "effect"
import type { State } from "../core/State.ts"
import type { Request } from "../core/Step.ts"
import * as Format from "../journal/Format.ts"
import { type AnyFiber, forkOf, type Node, Tree } from "./Tree.ts"

/** Mutable. */
export class Overtaking {
  private readonly state: State
  private readonly cause: Format.Entry
  private readonly tree = new Tree()
  /** The step or the timer that each fiber waits for. */
  private readonly waits = new Map<Node, { readonly key: string; readonly request: Request }>()
  /** The ancestors of the fibers whose results are overdue. */
  private readonly above = new WeakSet<Node>()
  private readonly astray = new WeakSet<Node>()
  /** The fiber around the cause that others may join. */
  private fork: Node | undefined
  private hasCause = false

  private constructor(state: State, cause: Format.Entry) {
    this.state = state
    this.cause = cause
  }

  static of(state: State): Overtaking | undefined {
    const cause = state.phase._tag === "Stopping" ? state.journal.heldCause : undefined
    return cause === undefined || cause.isInOrder ? undefined : new Overtaking(state, cause)
  }

  /** Called before the body gets a result. It makes the earlier ones overdue that the body has not got. */
  onResult(delivered: string, { position = Infinity, stopsAfter }: Format.Entry, fibers: Iterable<AnyFiber>): void {
    const { cause, state, tree, waits } = this
    const causeKey = Format.keyOf(cause)
    if (stopsAfter === undefined) { for (const fiber of fibers) waits.delete(tree.nodes.get(fiber)!) }
    this.hasCause ||= delivered === causeKey
    if (position <= cause.position! || !state.cursor.taken.has(causeKey)) return
    for (const [node, { key, request }] of waits) {
      if (!this.isOverdue(key, request, position)) continue
      if (key === causeKey) this.fork ??= forkOf(node)
      // Only the cause is known to have left its fork. The parent of another fork goes on with its own steps.
      this.markAbove(node, key === causeKey ? undefined : forkOf(node))
    }
  }

  /** Called between the tasks of the scheduler. */
  onPause(): void {
    this.tree.running = undefined
  }

  /** Called before each operation of a fiber. */
  onRun(fiber: AnyFiber): void {
    const { above, astray, tree, tree: { running: before } } = this
    const isNew = !tree.nodes.has(fiber)
    const node = tree.onRun(fiber)
    if (isNew) fiber.addObserver((exit) => this.onExit(node, exit))
    const isForked = isNew && astray.has(node.ancestors[0]!)
    const hasJoined = before !== undefined && astray.has(before) && before.fiber.pollUnsafe()?._tag === "Success"
    // Below a fiber that is astray, an ancestor only runs because the race interrupts it.
    const goesOn = !this.hasCause && above.has(node) && !node.ancestors.some((each) => astray.has(each))
    if (isForked || hasJoined || goesOn) astray.add(node)
  }

  /** Called before a fiber waits for a step or a timer. */
  onWait(fiber: AnyFiber, request: Request): void {
    const node = this.tree.nodes.get(fiber)
    if (node !== undefined) this.waits.set(node, { key: Format.keyOf(request), request })
  }

  /** The loser may have added the finalizer of a scope, so its steps take place. */
  isAstray(fiber: AnyFiber): boolean {
    const node = this.tree.nodes.get(fiber)
    return node !== undefined && this.astray.has(node) && !node.isReleasing
  }

  /** Version 0.2.0 starts work that is astray. An uninterruptible part that it has begun must come to its end. */
  hasBegun(request: Request): boolean {
    const key = Format.keyOf(request)
    const entry = this.state.cursor.taken.has(key) ? undefined : this.state.journal.entries.get(key)
    const isWork = request.wait === undefined && request.kind !== "read" && request.isAlwaysWanted !== true
    return isWork && entry !== undefined && !entry.isUndo && !entry.isLate
  }

  /** A run that stops keeps back more than the cause: further failures, the results that lead to one, and all events. */
  private isOverdue(key: string, { kind, topic }: Request, before: number): boolean {
    const { entries, events, unread } = this.state.journal
    const { position } = entries.get(key) ?? {}
    if (position !== undefined) return position < before
    return kind === "event" && (events.has(topic!) || unread.first(topic!) !== undefined)
  }

  /** In `raceFirst(pay, Fiber.join(cancel))`, the race interrupts the join, and not the cause. Any idle fiber may be such a join. */
  private onExit(node: Node, exit: Exit.Exit<unknown, unknown>): void {
    const isIdle = !this.waits.delete(node) && !node.hasChildren
    const mayJoin = isIdle && this.fork !== undefined && !node.ancestors.includes(this.fork)
    if (mayJoin && Exit.hasInterrupts(exit)) this.markAbove(node)
  }

  private markAbove({ ancestors }: Node, top?: Node): void {
    for (const ancestor of ancestors.slice(0, top && ancestors.indexOf(top) + 1)) this.above.add(ancestor)
  }
}
