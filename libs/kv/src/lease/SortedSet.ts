/**
 * A set in order, for the keys of a lease and the ids of all leases. It is a list of sorted blocks: a search is binary, and a
 * change moves the values of one block. Mutable. It must not change while it is iterated.
 *
 * A hash set costs less, so a small one is sorted only when its order is first needed.
 */
import { Array as Arr } from "effect"
import * as Limits from "../Limits.ts"

export class SortedSet<A extends string | number | bigint> {
  /** The values until they are sorted. */
  private unsorted: Set<A> | undefined = new Set()
  /** None is empty. */
  private blocks: Array<Array<A>> = []
  private sortedSize = 0

  get size(): number {
    return this.unsorted?.size ?? this.sortedSize
  }

  has(value: A): boolean {
    if (this.unsorted !== undefined) return this.unsorted.has(value)
    const block = this.blocks[this.blockOf(value)]
    return block !== undefined && block[positionIn(block, value)] === value
  }

  add(value: A): void {
    if (this.unsorted !== undefined) {
      if (this.unsorted.add(value).size > Limits.unsortedKeysMax) this.sort()
      return
    }
    const at = this.blockOf(value)
    const block = this.blocks[at]
    if (block === undefined) this.blocks = [[value]]
    else {
      const position = positionIn(block, value)
      if (block[position] === value) return
      if (position === block.length) block.push(value)
      else block.splice(position, 0, value)
      if (block.length > Limits.sortedBlockMax) {
        this.blocks.splice(at, 1, block.slice(0, Limits.sortedBlockMax / 2), block.slice(Limits.sortedBlockMax / 2))
      }
    }
    this.sortedSize++
  }

  delete(value: A): void {
    if (this.unsorted !== undefined) return void this.unsorted.delete(value)
    const at = this.blockOf(value)
    const block = this.blocks[at]
    if (block === undefined) return
    const position = positionIn(block, value)
    if (block[position] !== value) return
    if (block.length === 1) this.blocks.splice(at, 1)
    else if (position === 0) block.shift()
    else block.splice(position, 1)
    this.sortedSize--
  }

  /** The lowest value that is not below `from`. */
  firstFrom(from: A): A | undefined {
    this.sort()
    const block = this.blocks[this.blockOf(from)]
    return block?.[positionIn(block, from)]
  }

  /** The values above `bound` in order, or all. */
  *above(bound?: A): Generator<A> {
    this.sort()
    const { blocks } = this
    for (let at = bound === undefined ? 0 : this.blockOf(bound); at < blocks.length; at++) {
      for (const value of blocks[at]!) if (bound === undefined || value > bound) yield value
    }
  }

  [Symbol.iterator](): Generator<A> {
    return this.above()
  }

  private sort(): void {
    if (this.unsorted === undefined) return
    const values = [...this.unsorted].sort((one, other) => one < other ? -1 : 1)
    this.unsorted = undefined
    this.sortedSize = values.length
    this.blocks = Arr.chunksOf(values, Limits.sortedBlockMax / 2)
  }

  /** The first block that ends with `value` or above it, or else the last one. */
  private blockOf(value: A): number {
    const { blocks } = this
    let low = 0
    let high = blocks.length - 1
    while (low < high) {
      const middle = (low + high) >>> 1
      const block = blocks[middle]!
      if (block[block.length - 1]! < value) low = middle + 1
      else high = middle
    }
    return low
  }
}

/** The number of values below `value`. */
const positionIn = <A>(block: ReadonlyArray<A>, value: A): number => {
  let low = 0
  let high = block.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (block[middle]! < value) low = middle + 1
    else high = middle
  }
  return low
}
