/**
 * Sorts a range by version or value with little memory, by an external merge sort (Knuth, TAOCP 3, §5.4). One pass reads the range in
 * runs, sorts each, and keeps only its keys. The merge reads each key once more. The store has the role of the tapes.
 */
import { Effect } from "effect"
import * as KeyValues from "../keys/KeyValues.ts"
import * as Limits from "../Limits.ts"
import type { KeyValue } from "../keys/Operation.ts"

/** Above this size of all keys, each run drops its second half. Another pass has to find those keys again. */
const keysBytesMax = 64 * 1024 * 1024
const readsAtOnce = 256

export type Compare = (one: KeyValue, other: KeyValue) => number

interface Run {
  /** The keys that are not read yet, the next one last. A key has one character per byte. */
  readonly rest: Array<{ readonly key: string; readonly bytes: number }>
  /** Its next keys with their values. */
  readonly head: Array<KeyValue>
  /** It has dropped keys after these. */
  isCut: boolean
}

const sizeOf = ({ key, value }: KeyValue): number => Limits.sortedOverheadBytes + key.length + value.length

/** Mutable. Add all keys, then take them. */
export class SortedRuns {
  private readonly compare: Compare
  private readonly keysBytesMax: number
  private runs: Array<Run> = []
  private readonly unsorted: Array<KeyValue> = []
  private unsortedBytes = 0
  private keysBytes = 0

  constructor(compare: Compare, bytesMax: number = keysBytesMax) {
    this.compare = compare
    this.keysBytesMax = bytesMax
  }

  /** Whether keys follow those that were taken. */
  get hasMore(): boolean {
    return this.runs.length > 0
  }

  /** The next key may be a dropped one. */
  get needsPass(): boolean {
    return this.runs.some(({ head, rest }) => head.length + rest.length === 0)
  }

  add(kv: KeyValue): void {
    this.unsorted.push(KeyValues.withJson({ ...kv, key: new Uint8Array(kv.key), value: new Uint8Array(kv.value) }))
    this.unsortedBytes += sizeOf(kv)
    // The merge has at least one value of each run in memory, so large values need longer runs.
    if (this.unsortedBytes < Math.max(Limits.sortedBytesMax, 16 * kv.value.length)) return
    const rest = this.sorted().reverse().map((one) => ({ key: String.fromCharCode(...one.key), bytes: sizeOf(one) }))
    this.runs.push({ rest, head: [], isCut: false })
    this.keysBytes += keysBytesOf(rest)
    if (this.keysBytes <= this.keysBytesMax) return
    for (const run of this.runs) {
      run.isCut ||= run.rest.length > 1
      this.keysBytes -= keysBytesOf(run.rest.splice(0, run.rest.length >> 1))
    }
  }

  /** The next keys in order: at least one, unless there is none or it needs a pass. */
  take<E>(get: (key: Uint8Array) => Effect.Effect<KeyValue, E>): Effect.Effect<Array<KeyValue>, E> {
    if (this.unsorted.length > 0) this.runs.push({ rest: [], head: this.sorted(), isCut: false })
    const wanted: Array<readonly [Run, Uint8Array]> = []
    for (const run of this.runs) {
      let room = run.head.reduce((left, kv) => left - sizeOf(kv), Limits.sortedBytesMax / 2 / this.runs.length)
      while (room > 0 && run.rest.length > 0) {
        const { bytes, key } = run.rest.pop()!
        wanted.push([run, Uint8Array.from(key, (character) => character.charCodeAt(0))])
        room -= bytes
      }
    }
    return Effect.map(Effect.forEach(wanted, ([, key]) => get(key), { concurrency: readsAtOnce }), (kvs) => {
      for (const [at, [run]] of wanted.entries()) run.head.push(kvs[at]!)
      return this.merge()
    })
  }

  /** Takes the keys before which no unread one can come. */
  private merge(): Array<KeyValue> {
    const goesOn = ({ isCut, rest }: Run): boolean => isCut || rest.length > 0
    const [bound] = this.runs.filter(goesOn).map(({ head }) => head.at(-1)!).sort(this.compare)
    const taken = this.runs.flatMap(({ head }) => {
      const end = bound === undefined ? -1 : head.findIndex((kv) => this.compare(kv, bound) > 0)
      return head.splice(0, end < 0 ? head.length : end)
    })
    this.runs = this.runs.filter((run) => run.head.length > 0 || goesOn(run))
    return taken.sort(this.compare)
  }

  private sorted(): Array<KeyValue> {
    this.unsortedBytes = 0
    return this.unsorted.splice(0).sort(this.compare)
  }
}

const keysBytesOf = (keys: Run["rest"]): number =>
  keys.reduce((sum, { key }) => sum + key.length + Limits.sortedOverheadBytes / 2, 0)
