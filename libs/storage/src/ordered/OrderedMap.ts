/**
 * An ordered map from bytes to bytes: a copy-on-write B+tree (Rodeh, "B-trees, Shadowing, and Clones", 2008). A
 * snapshot only increments a number. After it, a node is copied before its first change. A node is removed only when it
 * is empty; nodes are not merged.
 */
import { compare } from "@dkv/base/Bytes"

const nodeEntriesMax = 64

/**
 * A key as a string with one character per byte. Such strings have the same order as the bytes, and V8 compares them
 * five times faster than a loop compares two arrays.
 */
type Name = string

interface Leaf {
  readonly edition: number
  /** Position of the last inserted key. Only a hint, because removals move the keys. */
  newest: number
  readonly names: Array<Name>
  readonly keys: Array<Uint8Array>
  readonly values: Array<Uint8Array>
  readonly children?: undefined
}

/** `names[n]` is greater than all keys below `children[n]`, and not greater than any key below `children[n + 1]`. */
interface Branch {
  readonly edition: number
  readonly names: Array<Name>
  readonly children: Array<Node>
}

type Node = Leaf | Branch

/** A leaf into which ascending keys are inserted, and the upper bound of its keys. */
interface Run {
  readonly leaf: Leaf
  readonly upper: Name | undefined
}

const nameOf = (key: Uint8Array): Name => latin1Slice.call(key as Buffer, 0, key.length)
const { latin1Slice } = Buffer.prototype as unknown as {
  readonly latin1Slice: (this: Uint8Array, from: number, to: number) => string
}

export { compare }

/** Returns the number of names that are less than `name`. */
const below = (names: ReadonlyArray<Name>, name: Name): number => {
  let low = 0
  let high = names.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (names[middle]! < name) low = middle + 1
    else high = middle
  }
  return low
}

/** Returns the index of the child for `name`. */
const childFor = (branch: Branch, name: Name): number => {
  const at = below(branch.names, name)
  return at < branch.names.length && branch.names[at] === name ? at + 1 : at
}

const emptyLeaf = (edition: number): Leaf => ({ edition, newest: -1, names: [], keys: [], values: [] })

export interface ScanOptions {
  readonly from: Uint8Array
  readonly to: Uint8Array
  readonly reverse: boolean
  /** Called for each entry in order. Return `false` to end the scan. */
  readonly visit: (key: Uint8Array, value: Uint8Array) => boolean
}

/** A snapshot of the map. It never changes. */
export class OrderedView {
  readonly #root: Node

  constructor(root: Node) {
    this.#root = root
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return getFrom(this.#root, nameOf(key))
  }

  scan(options: ScanOptions): void {
    scanFrom(this.#root, nameOf(options.from), nameOf(options.to), options.reverse, options.visit)
  }
}

/** Mutable, owned by one storage. Keys and values are stored without a copy, so do not change them. */
export class OrderedMap {
  #root: Node = emptyLeaf(0)
  #edition = 0
  #bytes = 0
  /**
   * The leaf may be outdated: copied, cut or emptied. But it is never part of another tree, and `upper` is never too
   * high.
   */
  #run: Run | undefined

  /** Total size of all keys and values. */
  get bytes(): number {
    return this.#bytes
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return getFrom(this.#root, nameOf(key))
  }

  scan(options: ScanOptions): void {
    scanFrom(this.#root, nameOf(options.from), nameOf(options.to), options.reverse, options.visit)
  }

  /** Returns a view of the current content. */
  snapshot(): OrderedView {
    this.#edition++
    return new OrderedView(this.#root)
  }

  /** Returns an independent map with the same content. */
  clone(): OrderedMap {
    const copy = new OrderedMap()
    this.#edition++
    copy.#root = this.#root
    copy.#edition = this.#edition
    copy.#bytes = this.#bytes
    // Both maps continue with an edition that no shared node has, so each copies a node before it changes it.
    this.#edition++
    copy.#edition++
    return copy
  }

  set(key: Uint8Array, value: Uint8Array): void {
    const name = nameOf(key)
    if (this.#continue(name, key, value)) return
    this.#root = this.#own(this.#root)
    const right = this.#insert(this.#root, name, undefined, key, value)
    if (right !== undefined) {
      this.#root = { edition: this.#edition, names: [right.name], children: [this.#root, right.node] }
    }
  }

  delete(key: Uint8Array): void {
    const name = nameOf(key)
    if (getFrom(this.#root, name) === undefined) return
    this.#root = this.#own(this.#root)
    this.#remove(this.#root, name)
    this.#shrink()
  }

  /** Removes the keys in `[from, to)`. */
  deleteRange(from: Uint8Array, to: Uint8Array): void {
    if (compare(from, to) >= 0) return
    // Leaves inside the range are removed from the tree without being emptied, so the run must not use them.
    this.#run = undefined
    this.#root = this.#own(this.#root)
    this.#removeRange(this.#root, nameOf(from), nameOf(to))
    this.#shrink()
  }

  #own(node: Node): Node {
    if (node.edition === this.#edition) return node
    return node.children === undefined
      ? {
        edition: this.#edition,
        newest: node.newest,
        names: node.names.slice(),
        keys: node.keys.slice(),
        values: node.values.slice()
      }
      : { edition: this.#edition, names: node.names.slice(), children: node.children.slice() }
  }

  /**
   * Inserts a key directly after the previous one, without a search from the root. The keys of a log are always
   * inserted like this.
   */
  #continue(name: Name, key: Uint8Array, value: Uint8Array): boolean {
    if (this.#run === undefined) return false
    const { leaf, upper } = this.#run
    const { names } = leaf
    const at = leaf.newest + 1
    if (leaf.edition !== this.#edition || names.length < at || names.length >= nodeEntriesMax) return false
    const next = at < names.length ? names[at] : upper
    if (name <= names[at - 1]! || (next !== undefined && name >= next)) return false
    this.#put(leaf, at, name, key, value)
    return true
  }

  #put(leaf: Leaf, at: number, name: Name, key: Uint8Array, value: Uint8Array): void {
    this.#bytes += key.length + value.length
    leaf.newest = at
    if (at === leaf.names.length) {
      leaf.names.push(name)
      leaf.keys.push(key)
      leaf.values.push(value)
    } else {
      leaf.names.splice(at, 0, name)
      leaf.keys.splice(at, 0, key)
      leaf.values.splice(at, 0, value)
    }
  }

  /** Inserts below `node`, whose names are all less than `upper`. Returns the new right part if the node was split. */
  #insert(
    node: Node,
    name: Name,
    upper: Name | undefined,
    key: Uint8Array,
    value: Uint8Array
  ): { readonly name: Name; readonly node: Node } | undefined {
    if (node.children === undefined) {
      const at = below(node.names, name)
      if (at < node.names.length && node.names[at] === name) {
        this.#bytes += value.length - node.values[at]!.length
        node.values[at] = value
        return undefined
      }
      const rising = at > 0 && at === node.newest + 1
      this.#put(node, at, name, key, value)
      if (node.names.length <= nodeEntriesMax) {
        if (rising) this.#run = { leaf: node, upper }
        return undefined
      }
      // Keys usually arrive in ascending order. So the leaf is split at the inserted key: the leaves before it stay
      // full.
      const atEnd = at === node.names.length - 1
      const half = atEnd ? at : rising ? at + 1 : node.names.length >>> 1
      const right: Leaf = {
        edition: this.#edition,
        newest: atEnd ? 0 : -1,
        names: node.names.splice(half),
        keys: node.keys.splice(half),
        values: node.values.splice(half)
      }
      this.#run = atEnd ? { leaf: right, upper } : rising ? { leaf: node, upper: right.names[0]! } : undefined
      return { name: right.names[0]!, node: right }
    }
    const at = childFor(node, name)
    const child = this.#own(node.children[at]!)
    node.children[at] = child
    const split = this.#insert(child, name, node.names[at] ?? upper, key, value)
    if (split === undefined) return undefined
    node.names.splice(at, 0, split.name)
    node.children.splice(at + 1, 0, split.node)
    if (node.children.length <= nodeEntriesMax) return undefined
    const half = at === node.names.length - 1 ? node.names.length - 1 : node.names.length >>> 1
    const up = node.names[half]!
    const right: Branch = {
      edition: this.#edition,
      names: node.names.splice(half + 1),
      children: node.children.splice(half + 1)
    }
    node.names.pop()
    return { name: up, node: right }
  }

  #remove(node: Node, name: Name): void {
    if (node.children === undefined) {
      this.#cut(node, below(node.names, name), 1)
      return
    }
    const at = childFor(node, name)
    const child = this.#own(node.children[at]!)
    node.children[at] = child
    this.#remove(child, name)
    if (isEmpty(child)) dropChildren(node, at, 1)
  }

  #removeRange(node: Node, from: Name, to: Name): void {
    if (node.children === undefined) {
      const start = below(node.names, from)
      this.#cut(node, start, below(node.names, to) - start)
      return
    }
    const first = childFor(node, from)
    const last = childFor(node, to)
    for (let at = first + 1; at < last; at++) this.#bytes -= bytesOf(node.children[at]!)
    if (last > first + 1) dropChildren(node, first + 1, last - first - 1)
    for (const at of last > first ? [first + 1, first] : [first]) {
      const child = this.#own(node.children[at]!)
      node.children[at] = child
      this.#removeRange(child, from, to)
      if (isEmpty(child)) dropChildren(node, at, 1)
    }
  }

  #cut(leaf: Leaf, start: number, count: number): void {
    for (let at = start; at < start + count; at++) this.#bytes -= leaf.keys[at]!.length + leaf.values[at]!.length
    leaf.names.splice(start, count)
    leaf.keys.splice(start, count)
    leaf.values.splice(start, count)
  }

  #shrink(): void {
    while (this.#root.children !== undefined && this.#root.children.length <= 1) {
      this.#root = this.#root.children[0] ?? emptyLeaf(this.#edition)
    }
  }
}

const isEmpty = (node: Node): boolean => (node.children ?? node.names).length === 0

const dropChildren = (branch: Branch, at: number, count: number): void => {
  branch.children.splice(at, count)
  branch.names.splice(Math.max(0, at - 1), count)
}

const bytesOf = (node: Node): number => {
  let bytes = 0
  if (node.children !== undefined) { for (const child of node.children) bytes += bytesOf(child) }
  else for (let at = 0; at < node.keys.length; at++) bytes += node.keys[at]!.length + node.values[at]!.length
  return bytes
}

const getFrom = (root: Node, name: Name): Uint8Array | undefined => {
  let node = root
  while (node.children !== undefined) node = node.children[childFor(node, name)]!
  const at = below(node.names, name)
  return at < node.names.length && node.names[at] === name ? node.values[at] : undefined
}

const scanFrom = (node: Node, from: Name, to: Name, reverse: boolean, visit: ScanOptions["visit"]): boolean => {
  if (node.children === undefined) {
    const start = below(node.names, from)
    const end = below(node.names, to)
    for (let step = 0; step < end - start; step++) {
      const at = reverse ? end - 1 - step : start + step
      if (!visit(node.keys[at]!, node.values[at]!)) return false
    }
    return true
  }
  const first = childFor(node, from)
  const last = childFor(node, to)
  for (let step = 0; step <= last - first; step++) {
    if (!scanFrom(node.children[reverse ? last - step : first + step]!, from, to, reverse, visit)) return false
  }
  return true
}
