/**
 * Finds the ranges that have a key, among many. Single keys are in a map. The other ranges are in a tree, ordered by
 * where they begin. Each node knows the highest end below it, so a search visits only what can have the key.
 *
 * Keys are strings with one character per byte. Mutable.
 */
import type { Range } from "../format/KeyRange.ts"

interface Node<A> extends Range {
  readonly items: Set<A>
  /** Random, and lower than that of the node above: this keeps the tree flat. */
  readonly priority: number
  left: Node<A> | undefined
  right: Node<A> | undefined
  /** The highest `to` of this node and those below it. */
  highest: string
}

export class RangeIndex<A> {
  private readonly keys = new Map<string, Set<A>>()
  private root: Node<A> | undefined
  private seed = 1

  add(range: Range, item: A): void {
    if (!isKey(range)) {
      this.root = this.insert(this.root, range, item)
      return
    }
    const items = this.keys.get(range.from)
    if (items === undefined) this.keys.set(range.from, new Set([item]))
    else items.add(item)
  }

  remove(range: Range, item: A): void {
    if (!isKey(range)) {
      this.root = take(this.root, range, item)
      return
    }
    const items = this.keys.get(range.from)
    items?.delete(item)
    if (items?.size === 0) this.keys.delete(range.from)
  }

  /** Appends the items of all ranges with this key to `found`. */
  find(key: string, found: Array<A>): void {
    const items = this.keys.get(key)
    if (items !== undefined) { for (const item of items) found.push(item) }
    if (this.root !== undefined) search(this.root, key, found)
  }

  private insert(node: Node<A> | undefined, range: Range, item: A): Node<A> {
    if (node === undefined) {
      const { from, to } = range
      return {
        from,
        to,
        items: new Set([item]),
        priority: this.random(),
        left: undefined,
        right: undefined,
        highest: to
      }
    }
    const order = compare(range, node)
    if (order === 0) {
      node.items.add(item)
      return node
    }
    if (order < 0) {
      const left = node.left = this.insert(node.left, range, item)
      if (left.priority > node.priority) {
        node.left = left.right
        left.right = measured(node)
        return measured(left)
      }
    } else {
      const right = node.right = this.insert(node.right, range, item)
      if (right.priority > node.priority) {
        node.right = right.left
        right.left = measured(node)
        return measured(right)
      }
    }
    return measured(node)
  }

  /** The same sequence in each run (Marsaglia's xorshift with 32 bits). */
  private random(): number {
    this.seed ^= this.seed << 13
    this.seed ^= this.seed >>> 17
    this.seed ^= this.seed << 5
    return this.seed
  }
}

const isKey = ({ from, to }: Range): boolean =>
  to.length === from.length + 1 && to.charCodeAt(from.length) === 0 && to.startsWith(from)

const compare = (a: Range, b: Range): number =>
  a.from < b.from ? -1 : a.from > b.from ? 1 : a.to < b.to ? -1 : a.to > b.to ? 1 : 0

const measured = <A>(node: Node<A>): Node<A> => {
  let highest = node.to
  if (node.left !== undefined && node.left.highest > highest) highest = node.left.highest
  if (node.right !== undefined && node.right.highest > highest) highest = node.right.highest
  node.highest = highest
  return node
}

const take = <A>(node: Node<A> | undefined, range: Range, item: A): Node<A> | undefined => {
  if (node === undefined) return undefined
  const order = compare(range, node)
  if (order < 0) node.left = take(node.left, range, item)
  else if (order > 0) node.right = take(node.right, range, item)
  else {
    node.items.delete(item)
    if (node.items.size === 0) return join(node.left, node.right)
  }
  return measured(node)
}

/** Joins two trees. All ranges of `left` come before those of `right`. */
const join = <A>(left: Node<A> | undefined, right: Node<A> | undefined): Node<A> | undefined => {
  if (left === undefined) return right
  if (right === undefined) return left
  if (left.priority > right.priority) {
    left.right = join(left.right, right)
    return measured(left)
  }
  right.left = join(left, right.left)
  return measured(right)
}

const search = <A>(node: Node<A>, key: string, found: Array<A>): void => {
  if (node.highest <= key) return
  if (node.left !== undefined) search(node.left, key, found)
  if (node.from > key) return
  if (key < node.to) { for (const item of node.items) found.push(item) }
  if (node.right !== undefined) search(node.right, key, found)
}
