/**
 * One file of the log: the end of its records, and the offsets of its live entries. Each live entry needs eight bytes
 * of memory.
 */
import type { LogIndex } from "@dkv/raft"
import type { File } from "../disk/Disk.ts"

const firstCapacity = 1024

/**
 * Mutable, owned by the log. The live entries of a segment have consecutive indices, but their records can be anywhere
 * in the file.
 */
export class Segment {
  readonly number: number
  readonly path: string
  readonly salt: number
  readonly headerBytes: number
  /** End of the records. */
  bytes: number
  /** End of the written part of the file. After the records it contains zeros. */
  filledBytes: number
  /** The open file. Only the file of the newest segment is written. */
  readonly file: File
  /** Number of reads in progress. The file is closed only after they have ended. */
  readers = 0
  dropped = false
  first: LogIndex = 0
  count = 0
  #offsets = new Uint32Array(0)
  #payloads = new Uint32Array(0)

  constructor(options: {
    readonly number: number
    readonly path: string
    readonly salt: number
    readonly headerBytes: number
    readonly file: File
  }) {
    this.number = options.number
    this.path = options.path
    this.salt = options.salt
    this.headerBytes = options.headerBytes
    this.bytes = options.headerBytes
    this.filledBytes = options.headerBytes
    this.file = options.file
  }

  /** Index of the last live entry, or `first - 1`. */
  get last(): LogIndex {
    return this.first + this.count - 1
  }

  /** Adds the entry `index`, whose record is at `offset` and has `payloadBytes` of payload. */
  push(index: LogIndex, offset: number, payloadBytes: number): void {
    if (this.count === 0 || index < this.first) {
      this.first = index
      this.count = 0
    } else if (index <= this.last) this.count = index - this.first
    if (this.count === this.#offsets.length) {
      this.#offsets = grown(this.#offsets)
      this.#payloads = grown(this.#payloads)
    }
    this.#offsets[this.count] = offset
    this.#payloads[this.count] = payloadBytes
    this.count++
  }

  /** Removes the entries from `index` on. */
  cut(index: LogIndex): void {
    if (this.count > 0 && index <= this.last) this.count = Math.max(0, index - this.first)
  }

  offsetOf(index: LogIndex): number {
    return this.#offsets[index - this.first]!
  }

  payloadBytesOf(index: LogIndex): number {
    return this.#payloads[index - this.first]!
  }
}

const grown = (values: Uint32Array): Uint32Array<ArrayBuffer> => {
  const larger = new Uint32Array(Math.max(firstCapacity, values.length * 2))
  larger.set(values)
  return larger
}

/**
 * Adds the entry to the newest segment, and removes the entries from its index on from the older segments. The caller
 * has checked that the entry may follow.
 */
export const file = (segments: ReadonlyArray<Segment>, index: LogIndex, offset: number, payloadBytes: number): void => {
  const newest = segments[segments.length - 1]!
  if (newest.count === 0 || index < newest.first) {
    for (let at = segments.length - 2; at >= 0 && (segments[at]!.count === 0 || segments[at]!.last >= index); at--) {
      segments[at]!.cut(index)
    }
  }
  newest.push(index, offset, payloadBytes)
}

/** Returns the segment that contains the live entry `index`. */
export const find = (segments: ReadonlyArray<Segment>, index: LogIndex): Segment | undefined => {
  for (let at = segments.length - 1; at >= 0; at--) {
    const segment = segments[at]!
    if (segment.count > 0 && segment.first <= index) return index <= segment.last ? segment : undefined
  }
  return undefined
}
