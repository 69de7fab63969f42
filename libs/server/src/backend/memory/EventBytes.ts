/** The bytes of events. Each is encoded once for all streams, and a large one is sent in slices, so no stream has a copy. */
import type { Operation, Watch } from "@dkv/protocol"

export const sliceBytes: number = 64 * 1024
/** The encodings that are kept. There are two generations of half this size, and the older one is dropped. */
const keptBytesMax = 32 * 1024 * 1024

type Generation = WeakMap<Operation.KeyValue, Uint8Array>

/** Streams get the same `kv` for the same change. Mutable; one for each encoding. */
export class Encodings {
  /** The bytes that it has encoded so far. */
  made = 0
  private readonly encode: (change: Watch.Change, withPrevious: boolean) => Uint8Array
  /** Without the previous key and with it: first the recent ones, then the older ones. */
  private kept: ReadonlyArray<Generation> = []
  private agedAt = -Infinity

  constructor(encode: Encodings["encode"]) {
    this.encode = encode
  }

  of(change: Watch.Change, withPrevious: boolean): Uint8Array {
    if (this.made - this.agedAt > keptBytesMax / 2) {
      this.kept = [new WeakMap(), new WeakMap(), ...this.kept.slice(0, 2)]
      this.agedAt = this.made
    }
    const form = withPrevious && change.previous !== undefined ? 1 : 0
    const known = this.kept[form]!.get(change.kv) ?? this.kept[2 + form]?.get(change.kv)
    if (known !== undefined) return known
    const bytes = this.encode(change, withPrevious)
    this.kept[form]!.set(change.kv, bytes)
    this.made += bytes.length
    return bytes
  }
}

/** The same bytes in slices of `sliceBytes`. Each is made when it is needed, and is a view if it lies within one part. */
export function* slices(parts: Iterable<Uint8Array>): Generator<Uint8Array, undefined> {
  let some: Array<Uint8Array> = []
  let room = sliceBytes
  const joined = (): Uint8Array => some.length === 1 ? some[0]! : Buffer.concat(some)
  for (let part of parts) {
    while (part.length > room) {
      some.push(part.subarray(0, room))
      part = part.subarray(room)
      yield joined()
      some = []
      room = sliceBytes
    }
    some.push(part)
    room -= part.length
  }
  if (room < sliceBytes) yield joined()
}
