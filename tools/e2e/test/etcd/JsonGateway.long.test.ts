/** Two members in memory get the same random requests: one over gRPC, and the other through the JSON gateway. */
import { GrpcClient, Message, Status } from "@dkv/http2"
import { KV, Lease, Watch } from "@dkv/protocol/internal/etcd"
import { served } from "@dkv/fixtures/TcpMember"
import { webOf } from "@dkv/testing/Web"
import * as Prng from "@dkv/world/Prng"
import { assert, it } from "@effect/vitest"
import { Effect, Result, Stream } from "effect"
import { createInterface } from "node:readline"
import { draw, type Fields, type Request } from "./Requests.ts"

const everything = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) }

const pathOf = ({ name }: Request["method"]): string =>
  name === "Compact" ? "kv/compaction" : name.replace(/^(Lease)?/, (lease) => `${lease || "kv"}/`).toLowerCase()

const jsonOf = (type: Fields, bytes: Uint8Array): Fields => JSON.parse(String(Message.toJson(type, bytes)))

/** A message, and the JSON of the gateway, in one spelling. An unknown field throws. */
const ofFields = (type: Fields, fields: Fields): Fields => jsonOf(type, Message.encode(type, fields))
const ofJson = (type: Fields, json: Fields): Fields =>
  jsonOf(type, Result.getOrThrow(Message.fromJson(type, Buffer.from(JSON.stringify(json)))))

/** Leaves out what depends on the member or on the time. */
const comparable = (method: Request["method"], { header, ...fields }: Fields): Fields => ({
  ...fields,
  ...header && { revision: header.revision },
  ...method === Lease.method.leaseTimeToLive && { TTL: Number(fields.TTL) > 0 }
})

/** Their responses are sent in several parts. */
const large: ReadonlyArray<Request> = [
  ...[1, 2, 3, 4, 5, 6, 7, 8].map((last) => ({
    method: KV.method.put,
    fields: { key: Uint8Array.of(255, last), value: Buffer.alloc(150_000, last) }
  })),
  { method: KV.method.range, fields: everything },
  {
    method: KV.method.txn,
    fields: {
      success: ["requestRange", "requestDeleteRange", "requestRange"].map((kind) => ({
        request: { case: kind, value: { ...everything, prevKv: true } }
      }))
    }
  }
]

const last: Request = { method: KV.method.put, fields: { key: Buffer.from("last") } }

/** The events of a watch, up to the put of `last`. */
const eventsOf = <E>(responses: Stream.Stream<Fields, E>): Effect.Effect<ReadonlyArray<Fields>, E> =>
  Stream.flatMap(responses, ({ events }) => Stream.fromIterable<Fields>(events)).pipe(
    Stream.takeUntil(({ kv }) => kv.key === btoa("last")),
    Stream.runCollect
  )

it.live.each(
  [{ version: "1.1", seed: 1 }, { version: "2", seed: 2 }] as const
)("JSON over HTTP/$version has the answers and events of gRPC", ({ seed, version }) =>
  Effect.gen(function*() {
    const prng = new Prng.Prng(seed)
    const [one, other] = yield* Effect.all([served, served], { concurrency: 2 })
    const grpc = yield* GrpcClient.make({ host: "127.0.0.1", port: Number(one.split(":")[1]) })
    const web = yield* webOf(other, version)

    const { watch } = Watch.method
    const watching = {
      requestUnion: { case: "createRequest" as const, value: { ...everything, prevKv: true, startRevision: 2n } }
    }
    const binary = Stream.fromQueue(
      yield* Stream.toQueue(grpc.streaming(watch, Stream.make(watching)), { capacity: "unbounded" })
    )
    const { body } = yield* Effect.promise(() => web.open("POST /v3/watch", ofFields(watch.input, watching)))
    const lines = createInterface({ input: body }).on("error", () => {})[Symbol.asyncIterator]()

    let revision = 1
    const compare = Effect.fnUntraced(function*({ fields, method }: Request) {
      const request = ofFields(method.input, fields)
      const { json, status } = yield* Effect.promise(() => web.ask(`POST /v3/${pathOf(method)}`, request))
      const expected = yield* Effect.match(grpc.unary(method, fields), {
        onSuccess: (response) => [200, comparable(method, ofFields(method.output, response))],
        onFailure: ({ code, message }) => [
          Status.httpStatusOf(code),
          comparable(method, { error: message, code: Status.numberOf(code), message })
        ]
      })
      const found = status === 200 ? ofJson(method.output, json) : json
      assert.deepStrictEqual([status, comparable(method, found)], expected, JSON.stringify(request).slice(0, 2000))
      revision = Math.max(revision, Number(json.header?.revision ?? 0))
    })
    for (let round = 0; round < 200; round++) yield* compare(draw(prng, revision))
    yield* Effect.forEach([...large, last], compare)

    const events = yield* eventsOf(Stream.map(binary, (response) => ofFields(watch.output, response)))
    const texts = Stream.fromAsyncIterable({ [Symbol.asyncIterator]: () => lines }, String)
    assert.isAbove(events.length, 40)
    assert.deepStrictEqual(
      yield* eventsOf(Stream.map(texts, (line) => ofJson(watch.output, JSON.parse(line).result))),
      events
    )
  }), 60_000)
