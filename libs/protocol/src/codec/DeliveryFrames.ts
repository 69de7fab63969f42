/** Writes the frames that a member sends on a connection for watches. `WatchCodec` has their layout. */
import * as Bytes from "../Bytes.ts"
import { lengthBytes } from "../connection/Frame.ts"
import * as KeyValueCodec from "./KeyValueCodec.ts"
import type { Delivery } from "../keys/Watch.ts"

/** Leaves some arrays out of its bytes. Mutable. */
class PartsWriter extends Bytes.Writer {
  private readonly shared: ReadonlyArray<Uint8Array>
  private readonly parts: Array<Uint8Array> = []
  private start = 0

  /** `length` is with the arrays of `shared`, which are in the order in which they are put. */
  constructor(length: number, shared: ReadonlyArray<Uint8Array>) {
    super(shared.reduce((rest, one) => rest - one.length, length))
    this.shared = shared
  }

  override put(bytes: Uint8Array): void {
    if (bytes !== this.shared[this.parts.length / 2]) super.put(bytes)
    else this.parts.push(this.bytes.subarray(this.start, this.start = this.offset), bytes)
  }

  end(): ReadonlyArray<Uint8Array> {
    return this.parts.length === 0 ? [this.bytes] : [...this.parts, this.bytes.subarray(this.start)]
  }
}

const deliveryBytes = (delivery: Delivery, message: Uint8Array): number => {
  switch (delivery._tag) {
    case "Begun":
    case "Compacted":
      return 13
    case "Refused":
    case "Denied":
      return 7 + message.length
    case "Cluster":
      return 3 + message.length
    case "Progress":
    case "RequestedProgress":
      return 13 + 4 * delivery.except.length
    case "Changes": {
      let bytes = 14
      for (const { ids, kv, previous } of delivery.changes) {
        bytes += 5 + 4 * ids.length + KeyValueCodec.bytesOf(kv)
        if (previous !== undefined) bytes += KeyValueCodec.bytesOf(previous)
      }
      return bytes
    }
  }
}

/** Encodes the deliveries as one frame each. A value above `copiedBytesMax` is not copied, but is a part of its own. */
export const encode = (deliveries: ReadonlyArray<Delivery>, copiedBytesMax: number): ReadonlyArray<Uint8Array> => {
  const messages = deliveries.map((each) =>
    each._tag === "Refused" || each._tag === "Denied"
      ? Bytes.message(each.message)
      : each._tag === "Cluster"
      ? Bytes.message(each.name)
      : Bytes.empty
  )
  const sizes = deliveries.map((each, at) => deliveryBytes(each, messages[at]!))
  let length = 0
  for (const size of sizes) length += lengthBytes + size
  const values = length <= copiedBytesMax ? [] : deliveries
    .flatMap((each) => each._tag === "Changes" ? each.changes : [])
    .flatMap(({ kv, previous }) => previous === undefined ? [kv.value] : [kv.value, previous.value])
  const writer = new PartsWriter(length, values.filter((value) => value.length > copiedBytesMax))
  for (const [at, delivery] of deliveries.entries()) {
    writer.uint32(sizes[at]!)
    write(writer, delivery, messages[at]!)
  }
  return writer.end()
}

const write = (writer: Bytes.Writer, delivery: Delivery, message: Uint8Array): void => {
  switch (delivery._tag) {
    case "Begun":
    case "Compacted":
      writer.uint8(delivery._tag === "Begun" ? 1 : 3)
      writer.uint32(delivery.id)
      return writer.uint64(delivery.revision)
    case "Refused":
    case "Denied":
      writer.uint8(delivery._tag === "Refused" ? 4 : 8)
      writer.uint32(delivery.id)
      writer.uint16(message.length)
      return writer.put(message)
    case "Cluster":
      writer.uint8(7)
      writer.uint16(message.length)
      return writer.put(message)
    case "Progress":
    case "RequestedProgress":
      writer.uint8(delivery._tag === "Progress" ? 5 : 9)
      writer.uint64(delivery.revision)
      return writeIds(writer, delivery.except)
    case "Changes":
      writer.uint8(2)
      writer.uint64(delivery.revision)
      writer.uint8(delivery.more ? 1 : 0)
      writer.uint32(delivery.changes.length)
      for (const { ids, kv, previous } of delivery.changes) {
        writer.uint8(previous === undefined ? 0 : 1)
        writeIds(writer, ids)
        KeyValueCodec.write(writer, kv, kv.value)
        if (previous !== undefined) KeyValueCodec.write(writer, previous, previous.value)
      }
  }
}

const writeIds = (writer: Bytes.Writer, ids: ReadonlyArray<number>): void => {
  writer.uint32(ids.length)
  for (const id of ids) writer.uint32(id)
}
