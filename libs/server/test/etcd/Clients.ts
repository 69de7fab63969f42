/** A member in this process, and a client of its etcd API. */
import { GrpcClient, type GrpcError } from "@dkv/http2"
import { KV, Watch, type WatchRequest, type WatchResponse } from "@dkv/protocol/internal/etcd"
import { served } from "@dkv/fixtures/TcpMember"
import { Effect, Queue, Stream } from "effect"

export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)
export const text = (value: Uint8Array | undefined): string => new TextDecoder().decode(value)

/** The code and the text of an error. */
export const errorOf = (call: Effect.Effect<unknown, GrpcError>): Effect.Effect<string, unknown> =>
  Effect.map(Effect.flip(call), ({ code, message }) => `${code} ${message}`)

type Case = Exclude<WatchRequest["requestUnion"]["case"], undefined>

export const connect = Effect.fnUntraced(function*(address: string) {
  const client = yield* GrpcClient.make({ host: "127.0.0.1", port: Number(address.split(":")[1]) })
  const watch = Effect.fnUntraced(function*(options?: GrpcClient.CallOptions) {
    const requests = yield* Queue.unbounded<object>()
    const stream = client.streaming(Watch.method.watch, Stream.fromQueue(requests), options)
    const responses = yield* Stream.toQueue(stream, { capacity: 16 })
    const next: Effect.Effect<WatchResponse, unknown> = Queue.take(responses)
    const send = (kind: Case, value: object = {}) => Queue.offer(requests, { requestUnion: { case: kind, value } })
    return { next, send, ask: (kind: Case, value?: object) => Effect.andThen(send(kind, value), next) }
  })
  const put = (key: string, value = "", options?: GrpcClient.CallOptions) =>
    Effect.map(
      client.unary(KV.method.put, { key: bytes(key), value: bytes(value) }, options),
      (put) => put.header!.revision
    )
  return { ...client, address, watch, put }
})

export const member = Effect.flatMap(served, connect)
