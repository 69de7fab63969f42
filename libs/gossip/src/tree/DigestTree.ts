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
  /** A leaf has entries, in the order of their hashes. A branch has children. */
  entries: ReadonlyArray<A>
  children: Array<Node<A> | undefined> | undefined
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
    return this.nodeAt(range)?.children === undefined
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
      node = node.children === undefined
        ? nodeOf(node.entries.filter(({ name }) => digitAt(sha256(name), depth) === digit), depth + 1)
        : node.children[digit]
    }
    return node
  }
}

/** The entries must be in the order of their hashes. */
const nodeOf = <A extends Entry>(entries: ReadonlyArray<A>, depth: number): Node<A> | undefined => {
  const count = entries.length
  if (count === 0) return undefined
  // The copy has no spare room.
  if (count <= leafEntriesMax || depth === depthMax) {
    return { count, hash: undefined, entries: entries.slice(), children: undefined }
  }
  const groups = Map.groupBy(entries, ({ name }) => digitAt(sha256(name), depth))
  const children = Array.from({ length: branches }, (_, digit) => nodeOf(groups.get(digit) ?? [], depth + 1))
  return { count, hash: undefined, entries: [], children }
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
  if (node.children === undefined) {
    if (former !== undefined) node.entries = node.entries.toSpliced(node.entries.indexOf(former), 1)
    if (next !== undefined) node.entries = inserted(node.entries, next)
    return node.count > 0 && node.count <= leafEntriesMax ? node : nodeOf(node.entries, depth)
  }
  const digit = digitAt(place, depth)
  node.children[digit] = replace(node.children[digit], depth + 1, place, former, next)
  return node.count > leafEntriesMax ? node : nodeOf(entriesOf(node).reduce(inserted<A>, []), depth)
}

const inserted = <A extends Entry>(entries: ReadonlyArray<A>, entry: A): ReadonlyArray<A> =>
  entries.toSpliced(entries.findLastIndex(({ hash }) => hash < entry.hash) + 1, 0, entry)

function* entriesOf<A>(node: Node<A> | undefined): Generator<A, undefined> {
  yield* node?.entries ?? []
  for (const child of node?.children ?? []) yield* entriesOf(child)
}

/** The input of a node's hash, for each number of hashes in it. */
const inputs: Array<Buffer> = []

const hashOf = (node: Node<Entry> | undefined): Hash => {
  if (node === undefined) return emptyHash
  if (node.hash !== undefined) return node.hash
  const hashes = node.children?.map(hashOf) ?? node.entries.map(({ hash }) => hash)
  const input = inputs[hashes.length] ??= Buffer.alloc(1 + hashes.length * hashBytes)
  input[0] = node.children === undefined ? 0 : 1
  input.write(hashes.join(""), 1, "latin1")
  return node.hash = sha256(input)
}
