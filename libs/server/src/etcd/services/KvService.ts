/** The service `KV`. A call whose answer is small takes no fiber. */
import { Status } from "@dkv/http2"
import { Operation } from "@dkv/protocol"
import { KV } from "@dkv/protocol/internal/etcd"
import { Effect, Option, Stream } from "effect"
import type * as Answers from "../../backend/keys/Answers.ts"
import type { BackendError } from "../../BackendError.ts"
import * as Limits from "../../Limits.ts"
import { type Call, type Gateway, type Method, run, statusOf } from "../Gateway.ts"
import * as Errors from "../wire/Errors.ts"
import * as LargeResponses from "../wire/LargeResponses.ts"
import * as Requests from "../wire/Requests.ts"
import * as Responses from "../wire/Responses.ts"

export const methods = (gateway: Gateway): ReadonlyArray<Method> => {
  const { requestBytesMax, transactionOperationsMax } = gateway.settings
  const method = (
    descriptor: Method["descriptor"],
    decode: (bytes: Uint8Array) => Requests.Decoded<Answers.Asked>
  ): Method =>
    gateway.method(descriptor, (call, bytes, caller) => {
      const request = decode(bytes)
      if ("code" in request) return call.finish(request)
      const isLarge = bytes.length + Limits.etcdRequestOverheadBytes > requestBytesMax
      if (isLarge && !Operation.onlyReads(request.operation)) return call.finish(Errors.tooLarge)
      const { keys } = gateway.callsOf(call, caller)
      const reply = new Reply(gateway, call)
      if (!request.isSerializable) return keys.answer!(request.operation, reply)
      call.run(
        Effect.map(
          gateway.isCurrent,
          (isCurrent) => keys.answer!(request.operation, reply, isCurrent ? "stale" : "linearizable")
        )
      )
    })
  return [
    method(KV.method.range, Requests.range),
    method(KV.method.put, Requests.put),
    method(KV.method.deleteRange, Requests.deleteRange),
    method(KV.method.txn, (bytes) => Requests.transaction(bytes, transactionOperationsMax)),
    gateway.unary(
      KV.method.compact,
      Effect.fnUntraced(function*({ physical, revision }, { maintenance }) {
        if (revision <= 0n) return yield* Effect.fail(Errors.compacted)
        const done = yield* maintenance.compact(Option.some(Math.min(Number(revision), Number.MAX_SAFE_INTEGER)))
        gateway.acknowledge(done.revision)
        if (physical) yield* maintenance.freeSpace(false)
        return { revision: done.revision }
      })
    )
  ]
}

/** Sends the response to one request. */
class Reply implements Answers.Reply {
  private readonly gateway: Gateway
  private readonly call: Call

  constructor(gateway: Gateway, call: Call) {
    this.gateway = gateway
    this.call = call
  }

  get isOver(): boolean {
    return this.call.isOver
  }

  succeed(result: Operation.StepResult): void {
    this.gateway.acknowledge(result.revision)
    this.call.reply(Responses.result(this.gateway.sender, result))
  }

  fail(error: BackendError): void {
    this.call.finish(statusOf(this.call, error))
  }

  inPieces(answered: Parameters<Answers.Reply["inPieces"]>[0]): void {
    const { call, gateway } = this
    run(
      call,
      Effect.scoped(Effect.gen(function*() {
        const answer = yield* answered
        gateway.acknowledge(answer.revision)
        const { parts, size } = yield* LargeResponses.step(gateway.sender, answer)
        if (size > Limits.etcdResponseBytesMax) return yield* Effect.fail(responseTooLarge)
        yield* call.sendInParts(size, Stream.mapError(LargeResponses.join(parts), (error) => statusOf(call, error)))
        call.finish()
      }))
    )
  }
}

const responseTooLarge = Status.make(
  "ResourceExhausted",
  "the response has more than 2 GiB, which is the limit of gRPC: set a limit, and read the keys in pages"
)
