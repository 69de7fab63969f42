/** The codecs of the etcd API beside the generated ones, on random input from a seed. */
import { fromBinary, toJson } from "@bufbuild/protobuf"
import { Message } from "@dkv/http2"
import type { Operation } from "@dkv/protocol"
import { KV } from "@dkv/protocol/internal/etcd"
import * as Prng from "@dkv/world/Prng"
import { assert, describe, it } from "@effect/vitest"
import { Option, Result } from "effect"
import { JsonResponse } from "../../src/etcd/json/JsonResponse.ts"
import * as Errors from "../../src/etcd/wire/Errors.ts"
import * as Requests from "../../src/etcd/wire/Requests.ts"
import * as Responses from "../../src/etcd/wire/Responses.ts"

const { put, txn } = KV.method
const key = Uint8Array.of(1)

const someBytes = (prng: Prng.Prng, least = 0): Uint8Array =>
  Uint8Array.from({ length: least + prng.pick([0, 1, 5, 127, 300]) }, () => prng.below(256))

const someId = (prng: Prng.Prng): bigint =>
  BigInt.asIntN(
    64,
    (BigInt(prng.below(2 ** 32)) << 32n | BigInt(prng.below(2 ** 32))) >> BigInt(prng.pick([0, 0, 9, 30, 60]))
  )

const stepOf = (kind: string, value: object) => ({ request: { case: kind, value } }) as never

const someTransaction = (prng: Prng.Prng, level = 0): object => {
  const step = () =>
    prng.pick([
      () => stepOf("requestPut", { key: someBytes(prng, 1), value: someBytes(prng), lease: someId(prng) }),
      () => stepOf("requestRange", { key, rangeEnd: someBytes(prng), limit: someId(prng), revision: someId(prng) }),
      () => stepOf("requestDeleteRange", { key, prevKv: true }),
      () => stepOf("requestTxn", level < 2 ? someTransaction(prng, level + 1) : {})
    ])()
  const compare = { key, target: 2, targetUnion: { case: "modRevision", value: someId(prng) } }
  return { compare: [compare], success: [step(), step()], failure: [step()] }
}

describe("the decoder of requests", () => {
  it("reads every id of a lease exactly", () => {
    const prng = new Prng.Prng(1)
    for (
      const lease of [-1n, 2n ** 63n - 1n, -(2n ** 63n), ...Array.from({ length: 2000 }, () => someId(prng) || 1n)]
    ) {
      const decoded = Requests.put(Message.encode(put.input, { key, lease }))
      assert.strictEqual(BigInt((decoded as Requests.Request<{ lease: bigint }>).operation.lease), lease)
    }
  })

  it("never throws on changed or cut bytes, and takes only what the generated decoder takes", () => {
    const prng = new Prng.Prng(2)
    const outcomes = { taken: 0, refused: 0 }
    for (let round = 0; round < 4000; round++) {
      let bytes = Message.encode(txn.input, someTransaction(prng))
      assert.isTrue("operation" in Requests.transaction(bytes, 128))
      for (let left = prng.below(3); left >= 0; left--) bytes[prng.below(Math.min(bytes.length, 60))] = prng.below(256)
      if (prng.chance(0.2)) bytes = bytes.subarray(0, prng.below(bytes.length))
      const decoded = Requests.transaction(bytes, 128)
      outcomes["code" in decoded ? "refused" : "taken"]++
      const theirs = Message.decode(txn.input, bytes)
      if ("code" in decoded || Result.isFailure(theirs)) continue
      // Without its unknown fields, it has the same meaning.
      assert.deepStrictEqual(Requests.transaction(Message.encode(txn.input, theirs.success), 128), decoded, `${round}`)
    }
    assert.isAbove(Math.min(outcomes.taken, outcomes.refused), 500)
  })

  it("refuses a million operations or a thousand levels, and takes the most that are allowed", () => {
    const many = Buffer.alloc(2_000_000, Uint8Array.of(0x12, 0))
    assert.strictEqual(Requests.transaction(many, 1024), Errors.tooManyOperations)
    const nested = (levels: number) => {
      let bytes: Uint8Array = new Uint8Array()
      for (let level = 1; level < levels; level++) {
        for (const field of [4, 2]) bytes = Buffer.concat([Responses.head(field, bytes.length), bytes])
      }
      return Requests.transaction(bytes, 1024)
    }
    assert.deepStrictEqual([16, 17, 1000].map((levels) => "code" in nested(levels)), [false, true, true])
    const ranges = (count: number) => Array.from({ length: count }, () => stepOf("requestRange", { key }))
    const sized = (outer: number, inner: number) =>
      Requests.transaction(
        Message.encode(txn.input, {
          success: ranges(outer),
          failure: [stepOf("requestTxn", { success: ranges(inner) })]
        }),
        128
      )
    assert.deepStrictEqual([sized(128, 0), sized(100, 28), sized(129, 0), sized(100, 29)].map((one) => "code" in one), [
      false,
      false,
      true,
      true
    ])
  })

  it("refuses an unknown order, an empty operation and a field of the wrong type", () => {
    const range = (fields: object) => Requests.range(Message.encode(KV.method.range.input, { key, ...fields }))
    assert.strictEqual(range({ sortOrder: 3 }), Errors.invalidSort)
    assert.strictEqual(range({ sortTarget: -1 }), Errors.invalidSort)
    assert.strictEqual(Requests.transaction(Uint8Array.of(0x12, 0), 128), Errors.keyNotFound)
    assert.strictEqual(Requests.transaction(Uint8Array.of(0x08, 1), 128), Errors.malformed)
  })
})

const someKey = (prng: Prng.Prng): Operation.KeyValue => ({
  key: someBytes(prng, 1),
  value: someBytes(prng),
  createRevision: prng.below(2 ** 20),
  modRevision: 2 ** 53 - 1 - prng.below(2 ** 30),
  version: prng.below(200),
  lease: 1,
  wideLease: someId(prng)
})

it("responses are what the generated decoder reads, and their JSON is that of the generated codec", () => {
  const prng = new Prng.Prng(3)
  const sender = Responses.senderOf("ffffffffffffffff", "0123456789abcdef", 7)
  for (let round = 0; round < 500; round++) {
    const kvs = Array.from({ length: prng.below(4) }, () => someKey(prng))
    const revision = 1 + prng.below(2 ** 31) * 4
    const inner: Operation.TransactionResult = { _tag: "Transaction", revision, succeeded: false, results: [] }
    const results: ReadonlyArray<Operation.StepResult> = [
      { _tag: "Range", revision, kvs, more: prng.chance(0.5), count: prng.below(3) },
      { _tag: "Put", revision, previous: Option.fromUndefinedOr(kvs[0]) },
      { _tag: "Delete", revision, deleted: kvs.length, previous: kvs },
      inner
    ]
    const bytes = Responses.result(sender, { ...inner, succeeded: true, results })
    const decoded = fromBinary(txn.output, bytes)
    assert.deepInclude(decoded.header, { clusterId: 2n ** 64n - 1n, revision: BigInt(revision), raftTerm: 7n })
    const { response } = decoded.responses[0]!
    assert.deepStrictEqual(
      response.case === "responseRange" && response.value.kvs.map((kv) => [[...kv.value], kv.modRevision, kv.lease]),
      kvs.map((kv) => [[...kv.value], BigInt(kv.modRevision), kv.wideLease!])
    )
    const json = new JsonResponse(txn.output, bytes.length).convert(bytes)
    assert.deepStrictEqual(JSON.parse(json), toJson(txn.output, decoded, { useProtoFieldName: true }))
  }
})
