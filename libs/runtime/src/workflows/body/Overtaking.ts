/**
 * While the cause of a failure is held, the loser of its race wins the replay. The code after that race is then _astray_. It may
 * add compensations, but must start no work, although other uninterruptible parts still run:
 *
 *     In `raceFirst(pay, cancel)` and then `uninterruptible(ship)`, `cancel` has failed. The result of `pay` must not start `ship`.
 *
 * The failure has gone from the fiber of the cause through all its ancestors. So an ancestor that goes on without the cause is
 * astray, and so are the fibers that it forks from then on.
 */
import { Context, Exit, type Fiber, Scope } from "effect"
import type { State } from "../core/State.ts"
import type { Request } from "../core/Step.ts"
import * as Format from "../journal/Format.ts"

type Any = Fiber.Fiber<unknown, unknown>

/** A fiber in the tree of its body. Mutable. */
interface Node {
  /** The nearest comes first. */
  readonly ancestors: ReadonlyArray<Node>
  /** The numbers of its first and its last operation among those of the body. */
  readonly first: number
  last: number
  isAboveCause: boolean
  isAstray: boolean
  /** It runs the finalizer of a scope. The loser may have added that, so its steps take place. */
  isReleasing: boolean
  /** It has no step, no timer and no child. So it may wait for another fiber. */
  mayJoin: boolean
}

/** A fiber inherits its context. Nothing else shows its parent. */
const Parent = Context.Reference<Node | undefined>("@dkv/actors/Parent", { defaultValue: () => undefined })

/** Mutable. */
export class Overtaking {
  private readonly state: State
  private readonly cause: Format.Entry
  private readonly nodes = new WeakMap<Any, Node>()
  /** The scopes that no finalizer has opened. */
  private readonly scopes = new WeakSet<Scope.Scope>()
  private operations = 0
  private isNewTask = false
  /** The fiber that waits for the cause. */
  private waiter: Node | undefined
  /** Whether other fibers may join it, because an ancestor has gone on beside it. */
  private isForked = false
  /** The cause is `overdue` once the body has got a later result. */
  private stage: "early" | "overdue" | "delivered" = "early"

  private constructor(state: State, cause: Format.Entry) {
    this.state = state
    this.cause = cause
  }

  static of(state: State): Overtaking | undefined {
    const cause = state.phase._tag === "Stopping" ? state.journal.heldCause : undefined
    return cause === undefined || cause.isInOrder ? undefined : new Overtaking(state, cause)
  }

  /** Called before the body gets a result. */
  onResult(entry: Format.Entry): void {
    const { cause, waiter } = this
    if (Format.keyOf(entry) === Format.keyOf(cause)) this.stage = "delivered"
    if (this.stage !== "early" || waiter === undefined || (entry.position ?? Infinity) <= cause.position!) return
    this.stage = "overdue"
    this.isForked = waiter.ancestors.some(({ last }, at, all) => last > (all[at - 1] ?? waiter).first)
  }

  /** Called before each task of the scheduler. */
  onTask(): void {
    this.isNewTask = true
  }

  /** Called before each operation of a fiber. */
  onRun(fiber: Any): void {
    const node = this.nodes.get(fiber) ?? this.add(fiber)
    this.isNewTask = false
    const scope = Context.getOrUndefined(fiber.context, Scope.Scope)
    node.last = this.operations++
    // Below a fiber that is astray, it only runs because the race interrupts it.
    node.isAstray ||= this.stage === "overdue" && node.isAboveCause && !node.ancestors.some(({ isAstray }) => isAstray)
    if (scope === undefined) return
    node.isReleasing = scope.state._tag === "Closed" || (node.isReleasing && !this.scopes.has(scope))
    if (!node.isReleasing) this.scopes.add(scope)
  }

  /** Called before a fiber waits for a step or a timer. */
  onWait(fiber: Any, request: Request): void {
    const node = this.nodes.get(fiber)
    if (node === undefined) return
    node.mayJoin = false
    if (Format.keyOf(request) === Format.keyOf(this.cause)) markAncestors(this.waiter = node)
  }

  isAstray(fiber: Any): boolean {
    const node = this.nodes.get(fiber)
    return node !== undefined && node.isAstray && !node.isReleasing
  }

  /** Version 0.2.0 starts work that is astray. An uninterruptible part that it has begun must come to its end. */
  hasBegun(request: Request): boolean {
    const key = Format.keyOf(request)
    const entry = this.state.cursor.taken.has(key) ? undefined : this.state.journal.entries.get(key)
    const isWork = request.wait === undefined && request.kind !== "read" && request.isAlwaysWanted !== true
    return isWork && entry !== undefined && !entry.isUndo && !entry.isLate
  }

  private add(fiber: Any): Node {
    const parent = Context.get(fiber.context, Parent)
    const node: Node = {
      ancestors: parent === undefined ? [] : [parent, ...parent.ancestors],
      // `all` and a race begin their fibers at once. One with a task of its own was forked before its parent went on.
      first: this.isNewTask ? 0 : this.operations,
      last: this.operations,
      isAboveCause: false,
      isAstray: parent?.isAstray === true,
      isReleasing: parent?.isReleasing === true,
      mayJoin: true
    }
    if (parent !== undefined) parent.mayJoin = false
    this.nodes.set(fiber, node)
    fiber.setContext(Context.add(fiber.context, Parent, node))
    // In `raceFirst(pay, Fiber.join(cancel))`, the race interrupts the join, and not the cause.
    fiber.addObserver((exit) => this.isForked && node.mayJoin && Exit.hasInterrupts(exit) && markAncestors(node))
    return node
  }
}

const markAncestors = ({ ancestors }: Node): void => {
  for (const ancestor of ancestors) ancestor.isAboveCause = true
}
