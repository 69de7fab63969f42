/** The gRPC methods that read or write one key. They take no fiber, and make no strings. */
import { ScalarType } from "@bufbuild/protobuf"
import type { DescMethod } from "@bufbuild/protobuf"
import { type GrpcServer, Message, type Status } from "@dkv/http2"
import type { Access } from "@dkv/kv"
import type { Operation } from "@dkv/protocol"
import { PairCodec } from "@dkv/protocol/grpc"
import { Effect, Result } from "effect"
import { isUtf8 } from "node:buffer"
import * as Consistency from "../http/Consistency.ts"
import { invalid, noKey } from "../http/Failures.ts"
import type { HttpPeer } from "../http/HttpPeer.ts"
import type { KeyCalls } from "../backend/KeyCalls.ts"

type Method = GrpcServer.Method<HttpPeer>

/** `reply` is the encoded answer. */
export const writing = (
  keys: KeyCalls["Service"],
  descriptor: DescMethod,
  operationOf: (pair: PairCodec.Pair) => Operation.Write,
  reply: Uint8Array
): Method =>
  method(descriptor, (call, pair, caller) => keys.write(operationOf(pair), caller, call, () => call.reply(reply)))

export const reading = (
  keys: KeyCalls["Service"],
  descriptor: DescMethod,
  replyOf: (found: Operation.KeyValue) => Uint8Array | Status.Status
): Method =>
  method(descriptor, (call, { key }, caller) => {
    const consistency = Consistency.of(call.exchange.headers)
    if (Result.isFailure(consistency)) return call.finish(consistency.failure)
    keys.get(key, consistency.success, caller, call, ({ kvs: [found] }) => {
      const reply = found === undefined ? noKey : replyOf(found)
      if (reply instanceof Uint8Array) call.reply(reply)
      else call.finish(reply)
    })
  })

const method = (
  descriptor: DescMethod,
  serve: (call: GrpcServer.Call<HttpPeer>, pair: PairCodec.Pair, caller: Access.Caller) => void
): Method => {
  const { input } = descriptor
  const isText = input.fields[0]!.scalar === ScalarType.STRING
  const start: Method["start"] = (call, request) => {
    const pair = PairCodec.decode(request)
    if (pair === undefined) {
      // The generated code drops unknown fields, or names the fault.
      const decoded = Message.decode(input, request)
      return Result.isFailure(decoded)
        ? call.finish(decoded.failure)
        : start(call, Message.encode(input, decoded.success))
    }
    if (isText && !(isUtf8(pair.key) && isUtf8(pair.value))) return call.finish(invalid("key and value must be UTF-8"))
    const { exchange: { headers }, peer } = call
    const proof = peer.known(headers)
    if (proof !== undefined) serve(call, pair, proof.caller())
    else call.run(Effect.map(peer.identify(headers), ({ caller }) => serve(call, pair, caller())))
  }
  return { descriptor, start }
}
