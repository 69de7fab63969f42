/**
 * Finds the suspects of `core/Suspects.ts`: the steps that follow a race whose loser may have waited for a held result.
 * It may suspect too many, because only a trial refuses a step.
 */
import type { State } from "../core/State.ts"
import { type Request, runsWhileStopping } from "../core/Step.ts"
import * as Format from "../journal/Format.ts"
import { type AnyFiber, type Node, type Observer, Tree } from "./Tree.ts"

/** Mutable. */
export class Overtaking implements Observer {
  readonly cause: Format.Entry
  readonly tree: Tree = new Tree(this)
  /** The step or the timer that each fiber waits for. A loser keeps its last one. */
  readonly waits: Map<Node, Request> = new Map()
  /** The fibers that have asked for work since the cause was due, by the keys of the steps. */
  readonly askers: Map<string, Node> = new Map()
  /** The fibers that were interrupted before the body got a held result. */
  readonly interrupted: WeakSet<Node> = new WeakSet()
  /** Whether the body has got the cause in the end. */
  hasCause = false
  private readonly state: State
  private readonly losers = new WeakMap<Node, ReadonlySet<Node>>()
  /** The losers of all fibers that have run since the last rest. One of those may have woken the next, as with a join or a queue. */
  private ofTurn = none
  private isDue = false
  /** The body has got a held result. What follows is its real failure. */
  private isOver = false

  private constructor(state: State, cause: Format.Entry) {
    this.state = state
    this.cause = cause
  }

  static of(state: State): Overtaking | undefined {
    const cause = state.phase._tag === "Stopping" ? state.journal.heldCause : undefined
    return cause === undefined || cause.isInOrder ? undefined : new Overtaking(state, cause)
  }

  /** The losers of the races that this fiber may follow. */
  losersBefore(node: Node): ReadonlySet<Node> {
    return this.isEnding(node) ? none : this.losers.get(node) ?? none
  }

  /** Called before the body gets a result. */
  onResult({ failure, isHeld, position = Infinity }: Format.Entry, fibers: ReadonlyArray<AnyFiber>): void {
    const nodes = fibers.flatMap((fiber) => this.tree.nodes.get(fiber) ?? []).filter((node) => !this.isEnding(node))
    // In `raceFirst(pay, ensuring(cancel, unlock))`, the cause is `unlock`. It comes too late to decide the race.
    if (nodes.length === 0) return
    for (const node of nodes) this.waits.delete(node)
    this.isDue ||= position > this.cause.position! && this.state.cursor.taken.has(Format.keyOf(this.cause))
    this.isOver ||= isHeld === true
    this.hasCause ||= failure !== undefined
  }

  onRest(): void {
    this.ofTurn = none
  }

  onRun(node: Node, isNew: boolean): void {
    this.ofTurn = union(this.ofTurn, this.losers.get(isNew ? node.ancestors[0]! : node))
    if (!this.isOver) this.losers.set(node, this.ofTurn)
  }

  onInterrupt(node: Node, interrupt: () => void): void {
    if (this.isOver) return interrupt()
    const request = this.waits.get(node)
    // A fiber without a step may join another one. But the timer of a timeout is no reason for a trial.
    const mayHaveResult = request === undefined || request.kind === "event" ||
      this.state.journal.entries.get(Format.keyOf(request))?.exit !== undefined
    if (this.isDue && mayHaveResult) {
      for (const each of node.ancestors) this.losers.set(each, union(new Set([node]), this.losers.get(each)))
    } else this.waits.delete(node)
    this.interrupted.add(node)
    interrupt()
  }

  /** Called before a fiber waits for a step or a timer. Returns whether that is a suspect. */
  onWait(fiber: AnyFiber, request: Request): boolean {
    const node = this.tree.nodes.get(fiber)
    if (node === undefined || this.isOver) return false
    if (!node.isInterrupted) this.waits.set(node, request)
    const isWork = request.wait === undefined && !runsWhileStopping(request)
    // What the body has acquired must be released, also after such a race.
    if (!this.isDue || !isWork || node.isReleasing) return false
    this.askers.set(Format.keyOf(request), node)
    return this.losersBefore(node).size > 0
  }

  /** Such a fiber only runs its finalizers. */
  private isEnding(node: Node): boolean {
    return [node, ...node.ancestors].some((each) => this.interrupted.has(each))
  }
}

const none: ReadonlySet<Node> = new Set()

const union = (one: ReadonlySet<Node>, other: ReadonlySet<Node> = none): ReadonlySet<Node> =>
  one === other || other.isSubsetOf(one) ? one : one.union(other)
