import { type Watch, WatchCodec } from "@dkv/protocol"
import { DeliveryFrames } from "@dkv/protocol/internal"
import { assert, it } from "@effect/vitest"
import { Encodings, sliceBytes, slices } from "../../src/backend/memory/EventBytes.ts"
import * as Responses from "../../src/etcd/wire/Responses.ts"

const keyOf = (bytes: number, lease = 0) => ({
  key: Uint8Array.of(1),
  value: Buffer.alloc(bytes, "abc"),
  createRevision: 2,
  modRevision: 2 ** 40,
  version: 128,
  lease
})

it("an event is encoded once for all streams, with its previous key and without", () => {
  const encodings = new Encodings(Responses.event)
  const change = { ids: [1], kv: keyOf(10), previous: keyOf(20) }
  for (const withPrevious of [true, false]) {
    const first = encodings.of(change, withPrevious)
    assert.deepStrictEqual(first, Responses.event(change, withPrevious))
    assert.strictEqual(encodings.of({ ...change, ids: [2] }, withPrevious), first)
  }
})

it("a stream whose previous key is compacted shares no event with one that has it", () => {
  const encodings = new Encodings(Responses.event)
  const bare = { ids: [1], kv: keyOf(10) }
  for (const change of [bare, { ...bare, previous: keyOf(20) }]) {
    assert.deepStrictEqual(encodings.of(change, true), Responses.event(change, true))
  }
})

it("old encodings are dropped, even while their changes wait for a client", () => {
  const bytes = new Uint8Array(1024 * 1024)
  const encodings = new Encodings(() => bytes.subarray())
  const changes = Array.from({ length: 40 }, () => ({ ids: [1], kv: keyOf(0) }))
  const made = changes.map((change) => encodings.of(change, false))
  assert.deepStrictEqual([0, 30].map((at) => encodings.of(changes[at]!, false) === made[at]), [false, true])
})

it("the slices of native frames have the same bytes, and copy only the ends of large values", () => {
  const [kv, previous] = [keyOf(5 * sliceBytes), keyOf(sliceBytes + 1)]
  const changes = [{ ids: [1], kv: keyOf(0), previous }, { ids: [1, 2], kv }, { ids: [1], kv: keyOf(9) }]
  const deliveries: ReadonlyArray<Watch.Delivery> = [{ _tag: "Changes", revision: 2, changes, more: false }]
  const all = [...slices(DeliveryFrames.encode(deliveries, sliceBytes))]
  assert.isTrue(Buffer.concat(all).equals(WatchCodec.encode(deliveries)))
  assert.lengthOf(all.filter(({ buffer }) => buffer === kv.value.buffer), 4)
})

it("the size of a key in etcd's API is known without its value", () => {
  for (const bytes of [0, 1, 110, 127, 128, 16_383, 16_384]) {
    for (const kv of [
      keyOf(bytes),
      keyOf(bytes, 2 ** 49),
      ...[-1n, 2n ** 56n - 1n, 2n ** 63n - 1n].map((wideLease) => ({ ...keyOf(bytes), wideLease }))
    ]) {
      assert.lengthOf(Responses.keys(2, [kv]), Responses.sizeOfKey(kv, bytes))
    }
  }
})
