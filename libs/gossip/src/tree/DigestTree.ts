/**
 * A Merkle trie with 16 branches. The SHA-256 of its name gives an entry its place, so the depth is logarithmic whatever
 * the names are. A range with few entries is a leaf. So shape and digest depend on the content alone.
 */
import { type Hash, hashBytes, sha256 } from "../Bytes.ts"
import * as Limits from "../Limits.ts"

export const branches = 16
export const leafEntriesMax = 16

/** A place has 12 hexadecimal digits. */
export const depthMax = 12

export interface Entry {
  readonly name: string
  /** Covers the name, and all that members must agree on. */
  readonly hash: Hash
}

/** The places whose first `depth` digits are the number `digits`. */
export interface Range {
  readonly depth: number
  readonly digits: number
}

export const whole: Range = { depth: 0, digits: 0 }

export const childOf = ({ depth, digits }: Range, digit: number): Range => ({
  depth: depth + 1,
  digits: digits * branches + digit
})

export const emptyHash: Hash = sha256(Uint8Array.of(0))

interface Node<A> {
  count: number
  /** Undefined after a change. */
  hash: Hash | undefined
  /** Those of a leaf, in any order. The array is replaced, not changed, because a listing may be reading it. */
  entries: ReadonlyArray<A>
  readonly branch: Branch<A> | undefined
}

interface Branch<A> {
  readonly children: Array<Node<A> | undefined>
  /** What is hashed: the byte 1, then the hashes of the children. */
  readonly input: Buffer
  /** A bit for each child whose hash in `input` is out of date. */
  changed: number
}

const digitAt = (place: Hash, depth: number): number => (place.charCodeAt(depth >> 1) >> (depth & 1 ? 0 : 4)) & 15

const digitOf = (range: Range, depth: number): number =>
  Math.floor(range.digits / branches ** (range.depth - depth - 1)) % branches

/** Mutable. Hashes are computed when they are asked for, so a batch of writes shares that work. */
export class DigestTree<A extends Entry> {
  private readonly byName = new Map<string, A>()
  private root: Node<A> | undefined
  private changeCount = 0

  get entries(): ReadonlyMap<string, A> {
    return this.byName
  }

  digest(): Hash {
    return hashOf(this.root)
  }

  set(entry: A): void {
    const former = this.byName.get(entry.name)
    this.byName.set(entry.name, entry)
    this.change(entry.name, former, entry)
  }

  delete(name: string): void {
    const former = this.byName.get(name)
    if (this.byName.delete(name)) this.change(name, former, undefined)
  }

  isLeaf(range: Range): boolean {
    return this.nodeAt(range)?.branch === undefined
  }

  hashAt(range: Range): Hash {
    return hashOf(this.nodeAt(range))
  }

  entriesAt(range: Range): IteratorObject<A> {
    return entriesOf(this.nodeAt(range))
  }

  private change(name: string, former: A | undefined, next: A | undefined): void {
    this.root = replace(this.root, 0, sha256(name), former, next)
    // After very many changes, hashing them all at once would block the process.
    if (++this.changeCount % Limits.unhashedChangesMax === 0) this.digest()
  }

  private nodeAt(range: Range): Node<A> | undefined {
    let node = this.root
    for (let depth = 0; node !== undefined && depth < range.depth; depth++) {
      const digit = digitOf(range, depth)
      node = node.branch === undefined
        ? nodeOf(node.entries.filter(({ name }) => digitAt(sha256(name), depth) === digit), depth + 1)
        : node.branch.children[digit]
    }
    return node
  }
}

const nodeOf = <A extends Entry>(entries: ReadonlyArray<A>, depth: number): Node<A> | undefined => {
  const count = entries.length
  if (count === 0) return undefined
  // The copy has no spare room.
  if (count <= leafEntriesMax || depth === depthMax) {
    return { count, hash: undefined, entries: entries.slice(), branch: undefined }
  }
  const groups = Map.groupBy(entries, ({ name }) => digitAt(sha256(name), depth))
  const children = Array.from({ length: branches }, (_, digit) => nodeOf(groups.get(digit) ?? [], depth + 1))
  const input = Buffer.alloc(1 + branches * hashBytes, 1)
  return { count, hash: undefined, entries: [], branch: { children, input, changed: 2 ** branches - 1 } }
}

const replace = <A extends Entry>(
  node: Node<A> | undefined,
  depth: number,
  place: Hash,
  former: A | undefined,
  next: A | undefined
): Node<A> | undefined => {
  if (node === undefined) return next && nodeOf([next], depth)
  node.count += Number(next !== undefined) - Number(former !== undefined)
  node.hash = undefined
  const { branch } = node
  if (branch === undefined) {
    if (former !== undefined) node.entries = node.entries.toSpliced(node.entries.indexOf(former), 1)
    if (next !== undefined) node.entries = node.entries.toSpliced(0, 0, next)
    return node.count > 0 && node.count <= leafEntriesMax ? node : nodeOf(node.entries, depth)
  }
  const digit = digitAt(place, depth)
  branch.children[digit] = replace(branch.children[digit], depth + 1, place, former, next)
  branch.changed |= 1 << digit
  return node.count > leafEntriesMax ? node : nodeOf([...entriesOf(node)], depth)
}

function* entriesOf<A>(node: Node<A> | undefined): Generator<A, undefined> {
  yield* node?.entries ?? []
  for (const child of node?.branch?.children ?? []) yield* entriesOf(child)
}

const hashOf = (node: Node<Entry> | undefined): Hash =>
  node === undefined
    ? emptyHash
    : node.hash ??= sha256(node.branch === undefined ? leafInput(node.entries) : branchInput(node.branch))

/** One for each number of entries. */
const leafInputs: Array<Buffer> = []

/** The byte 0, then the hashes of the entries in ascending order. The next call overwrites it. */
const leafInput = (entries: ReadonlyArray<Entry>): Buffer => {
  const input = leafInputs[entries.length] ??= Buffer.alloc(1 + entries.length * hashBytes)
  input.write(sort(entries.map(({ hash }) => hash)).join(""), 1, "latin1")
  return input
}

/** By insertion. For a few items, the built-in sort spends more on its preparation. */
const sort = (hashes: Array<Hash>): Array<Hash> => {
  for (let next = 1; next < hashes.length; next++) {
    const hash = hashes[next]!
    let at = next
    for (; at > 0 && hashes[at - 1]! > hash; at--) hashes[at] = hashes[at - 1]!
    hashes[at] = hash
  }
  return hashes
}

const branchInput = (branch: Branch<Entry>): Buffer => {
  const { changed, children, input } = branch
  for (let digit = 0; digit < branches; digit++) {
    if (changed >> digit & 1) input.write(hashOf(children[digit]), 1 + digit * hashBytes, "latin1")
  }
  branch.changed = 0
  return input
}
