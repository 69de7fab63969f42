/** The fast codec agrees with the generated one. */
import { create, fromBinary, toBinary } from "@bufbuild/protobuf"
import { assert, it } from "vitest"
import { PairCodec, V0, V1 } from "../src/grpc.ts"

const sizes = [0, 1, 127, 128, 16_383, 16_384, 2 ** 21]
const same = (left: Uint8Array, right: Uint8Array) => assert.strictEqual(Buffer.compare(left, right), 0)

it("writes and reads the same bytes at each size of a length", () => {
  for (const key of sizes.map((size) => Buffer.alloc(size, "k"))) {
    for (const value of sizes.map((size) => Buffer.alloc(size, "v"))) {
      const bytes = toBinary(
        V1.SetRequestSchema,
        create(V1.SetRequestSchema, { key: String(key), value: String(value) })
      )
      same(PairCodec.encode(key, value), bytes)
      same(PairCodec.decode(bytes)!.key, key)
      same(PairCodec.decode(bytes)!.value, value)
    }
  }
})

it("reads every short message like the generated code, or leaves it to that", () => {
  const alphabet = [0, 1, 2, 0x0a, 0x12, 0x1a, 0x81]
  let read = 0
  const visit = (message: ReadonlyArray<number>): void => {
    const pair = PairCodec.decode(Uint8Array.from(message))
    if (pair !== undefined) {
      const { key, value } = fromBinary(V0.PutRequestSchema, Uint8Array.from(message))
      same(pair.key, key)
      same(pair.value, value)
      read++
    }
    if (message.length < 7) alphabet.forEach((byte) => visit([...message, byte]))
  }
  visit([])
  assert.isAbove(read, 1000)
})
