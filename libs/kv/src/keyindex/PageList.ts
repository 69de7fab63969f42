/**
 * The pages of the index in key order. A full index has up to a million, and gains or loses one for most new keys. In a single
 * array, each such change would move half of them. So they lie in blocks. Mutable, and never empty.
 */
import { Array as Arr } from "effect"

export class PageList<Page extends { readonly from: string }> {
  length = 1
  private readonly blockMax: number
  /** None is empty. */
  private readonly blocks: Array<Array<Page>>
  /** The position of the first page of each block. */
  private readonly starts: Array<number> = [0]
  /** The block that was used last. The next position is usually in it. */
  private recent = 0

  constructor(first: Page, blockMax: number = 512) {
    this.blocks = [[first]]
    this.blockMax = blockMax
  }

  at(position: number): Page | undefined {
    if (position < 0 || position >= this.length) return undefined
    const block = this.blockAt(position)
    return this.blocks[block]![position - this.starts[block]!]
  }

  /** The position of the last page that begins at `key` or before it. */
  positionOf(key: string): number {
    const { blocks } = this
    this.recent = lastWith(blocks.length, (at) => blocks[at]![0]!.from <= key)
    const pages = blocks[this.recent]!
    return this.starts[this.recent]! + lastWith(pages.length, (at) => pages[at]!.from <= key)
  }

  /** Replaces one or more pages by one or more, and returns the old ones. */
  replace(position: number, count: number, pages: ReadonlyArray<Page>): ReadonlyArray<Page> {
    const { blockMax, blocks, starts } = this
    const last = this.blockAt(position + count - 1)
    const first = this.blockAt(position)
    const block = first === last ? blocks[first]! : blocks.slice(first, last + 1).flat()
    const removed = block.splice(position - starts[first]!, count, ...pages)
    const growth = pages.length - count
    this.length += growth
    if (growth !== 0) { for (let at = last + 1; at < starts.length; at++) starts[at]! += growth }
    if (first === last && block.length <= blockMax) return removed
    const size = Math.ceil(block.length / Math.ceil(block.length / blockMax))
    const parts = Arr.chunksOf(block, size)
    blocks.splice(first, last - first + 1, ...parts)
    starts.splice(first, last - first + 1, ...parts.map((_, at) => starts[first]! + at * size))
    return removed
  }

  private blockAt(position: number): number {
    const { blocks, recent, starts } = this
    const offset = position - starts[recent]!
    if (offset >= 0 && offset < blocks[recent]!.length) return recent
    return this.recent = lastWith(starts.length, (at) => starts[at]! <= position)
  }
}

/** A binary search for the last number below `length` for which `holds` is true. It must be true for 0. */
const lastWith = (length: number, holds: (at: number) => boolean): number => {
  let low = 0
  let high = length - 1
  while (low < high) {
    const middle = (low + high + 1) >>> 1
    if (holds(middle)) low = middle
    else high = middle - 1
  }
  return low
}
