/** Our server with the clients of others, our client with grpc-js as the server, and both of ours together. */
import { fromBinary } from "@bufbuild/protobuf"
import { FileDescriptorProtoSchema } from "@bufbuild/protobuf/wkt"
import { createClient } from "@connectrpc/connect"
import { createConnectTransport, createGrpcTransport, createGrpcWebTransport } from "@connectrpc/connect-node"
import { assert, describe, expect, it } from "@effect/vitest"
import * as GrpcJs from "@grpc/grpc-js"
import { Effect, Fiber, Queue, Stream } from "effect"
import { once } from "node:events"
import * as Http2 from "node:http2"
import { Readable } from "node:stream"
import * as Envelope from "../src/calls/Envelope.ts"
import { Exchange, GrpcClient, GrpcHealth, GrpcReflection, HeaderBlock, Limits, Message } from "../src/index.ts"
import { Echo, NoteSchema } from "./gen/echo_pb.ts"
import { seeded } from "./RawPeer.ts"
import { echo, oddMessage, serve } from "./Servers.ts"

const large = "x".repeat(3_000_000)
const host = "127.0.0.1"
const encode = (note: object) => Buffer.from(Message.encode(NoteSchema, note))
const decode = (bytes: Buffer) => fromBinary(NoteSchema, bytes)
const ours = Effect.flatMap(
  echo,
  (server) => Effect.map(GrpcClient.make({ host, port: server.port }), (client) => ({ ...server, client }))
)
const codeOf = <A, R>(call: Effect.Effect<A, { readonly code: string }, R>) =>
  Effect.map(Effect.flip(call), ({ code }) => code)

describe("the server", () => {
  const transports = { gRPC: createGrpcTransport, "gRPC-Web": createGrpcWebTransport, Connect: createConnectTransport }
  for (const [name, transport] of Object.entries(transports)) {
    for (const httpVersion of name === "gRPC" ? ["2"] : ["1.1", "2"]) {
      it.live.each([true, false])(
        `speaks ${name} on HTTP/${httpVersion}, binary: %s`,
        (useBinaryFormat) =>
          Effect.flatMap(echo, ({ http1Port, port }) =>
            Effect.promise(async () => {
              const baseUrl = `http://${host}:${httpVersion === "2" ? port : http1Port}`
              const client = createClient(Echo, transport({ baseUrl, httpVersion, useBinaryFormat } as any))
              for (const text of ["", "grüß", large]) assert.isTrue((await client.one({ text })).text === text)
              assert.strictEqual(
                (await client.join(Readable.from([{ text: large }, {}, { text: "ab" }]))).count,
                3_000_002
              )
              for (const count of [0, 3]) assert.lengthOf(await Array.fromAsync(client.repeat({ count })), count)
              const failure = { code: 5, rawMessage: oddMessage }
              await expect(client.one({ text: "fail" })).rejects.toMatchObject(failure)
              await expect(Array.fromAsync(client.repeat({ text: "fail", count: 1 }))).rejects.toMatchObject(failure)
            }))
      )
    }
  }

  it.live("serves grpc-js: many calls at once, errors, and a stream in both directions", () =>
    Effect.flatMap(echo, ({ memory, port }) =>
      Effect.promise(async () => {
        const client = new GrpcJs.Client(`${host}:${port}`, GrpcJs.credentials.createInsecure())
        const call = (text: string, path = "/test.Echo/One") =>
          new Promise((resolve) =>
            client.makeUnaryRequest(
              path,
              encode,
              decode,
              { text },
              { deadline: Date.now() + 1e10 / 5 },
              (error, note) => resolve(error?.code ?? note!.text)
            )
          )
        assert.deepStrictEqual(await Promise.all([call("fail"), call("die"), call("", "/a/b"), call(large + large)]), [
          5,
          2,
          12,
          8
        ])
        const texts = Array.from({ length: Limits.streamsMax + 1000 }, (_, at) => String(at).repeat(at % 500))
        assert.deepStrictEqual(await Promise.all(texts.map((text) => call(text))), texts)
        const both = client.makeBidiStreamRequest("/test.Echo/Each", encode, decode)
        for (const text of ["a", large, ""]) {
          both.write({ text })
          assert.isTrue((await once(both, "data"))[0].text === text)
        }
        assert.strictEqual((await once(both.end(), "status"))[0].code, 0)
        assert.strictEqual(memory.bytes, 0)
        client.close()
      })))

  it.live("speaks gRPC-Web as text, ends calls at their deadline, and names what is wrong with a request", () =>
    Effect.flatMap(echo, ({ http1Port }) =>
      Effect.promise(async () => {
        const post = (type: string, body: string | Buffer, more = {}) =>
          fetch(`http://${host}:${http1Port}/test.Echo/One`, {
            method: "POST",
            body,
            headers: { "content-type": `application/${type}`, ...more }
          })
        const one = Envelope.wrap(encode({ text: "a" }))
        const inParts = one.toString("base64", 0, 4) + one.toString("base64", 4)
        assert.isTrue((await (await post("grpc-web-text", inParts)).text()).startsWith(one.toString("base64")))
        const responses = await Promise.all([
          post("json; charset=utf-8", `{"text":"hang"}`, { "connect-timeout-ms": "1" }),
          post("json", "{"),
          post("xml", ""),
          post("grpc", one),
          post("grpc-web", Buffer.concat([one, one])),
          post("grpc-web", one.subarray(0, 6)),
          post("grpc-web", one, { "grpc-encoding": "gzip" }),
          post("grpc-web", one, { "grpc-timeout": "soon" })
        ])
        assert.deepStrictEqual(responses.map(({ headers, status }) => headers.get("grpc-status") ?? status), [
          504,
          400,
          415,
          505,
          "12",
          "13",
          "12",
          "3"
        ])
      })))

  it.live("agrees with node:http2 on random headers while the size of the table changes", () =>
    Effect.gen(function*() {
      const { port } = yield* serve((exchange) => {
        const own = [...exchange.headers].filter(([name]) => !name.startsWith(":"))
        exchange.begin(new HeaderBlock({ ":status": "200", ...Object.fromEntries(own) }), true)
        return Exchange.ignore
      })
      yield* Effect.promise(async () => {
        const session = Http2.connect(`http://${host}:${port}`)
        const below = seeded(2)
        // Mostly short codes, so that the sender chooses Huffman.
        const character = () => below(12) > 0 ? "e" : String.fromCharCode(below(2) ? 33 + below(94) : 128 + below(128))
        const values = Array.from(
          { length: 200 },
          () => Array.from({ length: below(below(9) ? 60 : 5000) }, character).join("")
        )
        for (let round = 0; round < 500; round++) {
          if (round % 50 === 0) session.settings({ headerTableSize: below(3) * 3000 })
          const names = Array.from({ length: below(6) }, () => ["accept", "via", "etag"][below(9)] ?? `x-${below(20)}`)
          const sent = Object.fromEntries(names.map((name) => [name, values[below(below(2) ? 3 : 200)]]))
          assert.deepInclude({ ...(await once(session.request(sent), "response"))[0] }, sent)
        }
        for (const [size, status] of [[30_000, 200], [40_000, 431], [1, 200]] as const) {
          assert.strictEqual((await once(session.request({ a: "~".repeat(size) }), "response"))[0][":status"], status)
        }
        session.destroy()
      })
    }))

  it.live("reports its health, and describes its services", () =>
    Effect.gen(function*() {
      const { client, state } = yield* ours
      const { check, list: all, watch } = GrpcHealth.Health.method
      assert.strictEqual((yield* client.unary(check, { service: "test.Echo" })).status, 1)
      assert.strictEqual(yield* codeOf(client.unary(check, { service: "other" })), "NotFound")
      const seen = client.streaming(watch, Stream.make({})).pipe(
        Stream.tap(() => Effect.sync(() => state.isServing = false)),
        Stream.take(2)
      )
      assert.deepStrictEqual((yield* Stream.runCollect(seen)).map(({ status }) => status), [1, 2])
      const { statuses } = yield* client.unary(all, {})
      assert.includeMembers(Object.keys(statuses), ["", "test.Echo", "grpc.health.v1.Health"])
      assert.isTrue(Object.values(statuses).every(({ status }) => status === GrpcHealth.Serving.NOT_SERVING))
      const questions = Stream.make(
        { messageRequest: { case: "listServices", value: "" } },
        { messageRequest: { case: "fileContainingSymbol", value: "test.Echo.One" } },
        { messageRequest: { case: "fileByFilename", value: "none.proto" } }
      )
      const answers = yield* Stream.runCollect(
        client.streaming(GrpcReflection.ServerReflection.method.serverReflectionInfo, questions)
      )
      const [list, file, missing] = answers.map(({ messageResponse }): any => messageResponse.value)
      assert.strictEqual(list.service[0].name, "test.Echo")
      assert.strictEqual(fromBinary(FileDescriptorProtoSchema, file.fileDescriptorProto[0]).name, "echo.proto")
      assert.strictEqual(missing.errorCode, 5)
    }))
})

describe("the client", () => {
  it.live("calls grpc-js, which takes one stream at a time", () =>
    Effect.gen(function*() {
      const server = new GrpcJs.Server({ "grpc.max_concurrent_streams": 1 })
      const one = ({ metadata, request }: any, done: any) =>
        request.text === "fail"
          ? done({ code: 5, details: oddMessage })
          : done(null, { text: request.text + metadata.get("a") })
      server.register("/test.Echo/One", one, encode, decode, "unary")
      server.register("/test.Echo/Each", (call: any) => call.pipe(call), encode, decode, "bidi")
      const port = yield* Effect.callback<number>((resume) =>
        server.bindAsync(
          `${host}:0`,
          GrpcJs.ServerCredentials.createInsecure(),
          (_, port) => resume(Effect.succeed(port))
        )
      )
      const client = yield* GrpcClient.make({ host, port })
      const texts = ["", large, ..."abcdefgh"]
      const notes = yield* Effect.forEach(
        texts,
        (text) => client.unary(Echo.method.one, { text }, { metadata: { a: "!" }, timeout: "5 days" }),
        { concurrency: "unbounded" }
      )
      assert.isTrue(notes.every(({ text }, at) => text === `${texts[at]}!`))
      assert.include(yield* Effect.flip(client.unary(Echo.method.one, { text: "fail" })), {
        code: "NotFound",
        message: oddMessage
      })
      const echoed = yield* Stream.runCollect(client.streaming(Echo.method.each, Stream.fromIterable(notes)))
      assert.deepStrictEqual(echoed, notes)
      server.forceShutdown()
      assert.oneOf(yield* codeOf(client.unary(Echo.method.one, {})), ["Unavailable", "Canceled"])
    }))

  it.live("has its own limit for the size of an answer", () =>
    Effect.gen(function*() {
      const client = yield* GrpcClient.make({ host, port: (yield* echo).port, messageBytesMax: 100 })
      const each = (text: string) => Stream.runCollect(client.streaming(Echo.method.each, Stream.succeed({ text })))
      const [fitting, longer] = ["x".repeat(98), "x".repeat(99)]
      assert.strictEqual((yield* client.unary(Echo.method.one, { text: fitting })).text, fitting)
      assert.lengthOf(yield* each(fitting), 1)
      assert.strictEqual(yield* codeOf(client.unary(Echo.method.one, { text: longer })), "ResourceExhausted")
      assert.strictEqual(yield* codeOf(each(longer)), "ResourceExhausted")
    }))

  it.live("interrupts the handler by an interruption, and ends a call at its deadline", () =>
    Effect.gen(function*() {
      const { client, events } = yield* ours
      const fiber = yield* Effect.forkChild(client.unary(Echo.method.one, { text: "hang" }))
      assert.strictEqual(yield* Queue.take(events), "began")
      yield* Fiber.interrupt(fiber)
      assert.strictEqual(yield* Queue.take(events), "ended")
      assert.strictEqual(
        yield* codeOf(client.unary(Echo.method.one, { text: "hang" }, { timeout: 1 })),
        "DeadlineExceeded"
      )
    }))

  it.live("holds up the sender of a stream that it does not read, and no other call", () =>
    Effect.gen(function*() {
      const { client, state } = yield* ours
      const pull = yield* Stream.toPull(
        client.streaming(Echo.method.repeat, Stream.make({ text: "x".repeat(100_000), count: 500 }))
      )
      yield* pull
      yield* Effect.repeat(client.unary(Echo.method.one, {}), { times: 200 })
      assert.isBelow(state.repeated, 40)
      yield* Effect.ignore(Effect.forever(pull))
      assert.strictEqual(state.repeated, 500)
    }))

  it.live("loses no call when the server ends its connections in order, and its streams end as unavailable", () =>
    Effect.gen(function*() {
      const { client, stop } = yield* ours
      const counts = Array.from({ length: 1000 }, (_, at) => at)
      const call = (count: number) =>
        Effect.tap(client.unary(Echo.method.one, { count }), count % 200 === 0 ? stop : Effect.void)
      assert.deepStrictEqual(
        (yield* Effect.forEach(counts, call, { concurrency: 20 })).map(({ count }) => count),
        counts
      )
      const watch = client.streaming(GrpcHealth.Health.method.watch, Stream.make({}))
      assert.strictEqual(yield* codeOf(Stream.runForEach(watch, () => stop)), "Unavailable")
    }))
})
