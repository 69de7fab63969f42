/** Which fiber of a body has forked which. Effect does not show that, but a fiber inherits the context of its parent. */
import { Context, type Fiber, Scope } from "effect"

export type AnyFiber = Fiber.Fiber<unknown, unknown>

/** Mutable. */
export interface Node {
  readonly fiber: AnyFiber
  /** The nearest comes first. */
  readonly ancestors: ReadonlyArray<Node>
  /** The numbers of its fork and of its last operation, among the operations of the body. */
  readonly forkedAt: number
  ranAt: number
  hasChildren: boolean
  /** It runs a finalizer of `Effect.addFinalizer` or `Effect.acquireRelease`. Those see their closed scope. */
  isReleasing: boolean
}

const Parent = Context.Reference<Node | undefined>("@dkv/actors/Parent", { defaultValue: () => undefined })

/** Mutable. */
export class Tree {
  readonly nodes: WeakMap<AnyFiber, Node> = new WeakMap()
  /** The fiber of the last operation. Undefined between two tasks of the scheduler. */
  running: Node | undefined
  /** The scopes that no finalizer has opened. */
  private readonly scopes = new WeakSet<Scope.Scope>()
  private operations = 0

  /** Called before each operation of a fiber. */
  onRun(fiber: AnyFiber): Node {
    const node = this.running = this.nodes.get(fiber) ?? this.add(fiber)
    const scope = Context.getOrUndefined(fiber.context, Scope.Scope)
    node.ranAt = ++this.operations
    // A program may provide a context that it has got from another fiber.
    if (Context.get(fiber.context, Parent) !== node) fiber.setContext(Context.add(fiber.context, Parent, node))
    if (scope === undefined) return node
    node.isReleasing = scope.state._tag === "Closed" || (node.isReleasing && !this.scopes.has(scope))
    if (!node.isReleasing) this.scopes.add(scope)
    return node
  }

  private add(fiber: AnyFiber): Node {
    const parent = Context.get(fiber.context, Parent)
    const node: Node = {
      fiber,
      ancestors: parent === undefined ? [] : [parent, ...parent.ancestors],
      // `all` and a race begin their fibers at once. One with a task of its own was forked earlier.
      forkedAt: this.running === undefined ? 0 : this.operations,
      ranAt: this.operations,
      hasChildren: false,
      isReleasing: parent?.isReleasing === true
    }
    if (parent !== undefined) parent.hasChildren = true
    this.nodes.set(fiber, node)
    return node
  }
}

/** The nearest fiber at or above this one whose parent has gone on beside it, as after `Effect.forkChild`. */
export const forkOf = (node: Node): Node | undefined =>
  [node, ...node.ancestors].find(({ ancestors: [parent], forkedAt }) => parent !== undefined && parent.ranAt > forkedAt)
