/** The service `KV`. A call whose answer is small takes no fiber. */
import { Status } from "@dkv/http2"
import { Operation } from "@dkv/protocol"
import { KV } from "@dkv/protocol/internal/etcd"
import { Effect, Option, Stream } from "effect"
import type { Waiter } from "../../backend/KeyLane.ts"
import { type Keys, transactionOf } from "../../backend/Keys.ts"
import type { BackendError } from "../../BackendError.ts"
import * as Limits from "../../Limits.ts"
import { type Call, type Gateway, type Method, run, statusOf } from "../Gateway.ts"
import * as Errors from "../wire/Errors.ts"
import * as LargeResponses from "../wire/LargeResponses.ts"
import * as Requests from "../wire/Requests.ts"
import * as Responses from "../wire/Responses.ts"

type Asked = Operation.Range | Operation.Change | Operation.Transaction

export const methods = (gateway: Gateway): ReadonlyArray<Method> => {
  const { requestBytesMax, transactionOperationsMax } = gateway.settings
  const method = (descriptor: Method["descriptor"], decode: (bytes: Uint8Array) => Requests.Decoded<Asked>): Method =>
    gateway.method(descriptor, (call, bytes, caller) => {
      const request = decode(bytes)
      if ("code" in request) return call.finish(request)
      const isLarge = bytes.length + Limits.etcdRequestOverheadBytes > requestBytesMax
      if (isLarge && !Operation.onlyReads(request.operation)) return call.finish(Errors.tooLarge)
      const { keys } = gateway.callsOf(call, caller)
      const reply = new Reply(gateway, call, keys, request.operation)
      if (!request.isSerializable) reply.start("linearizable")
      else call.run(Effect.map(gateway.isCurrent, (isCurrent) => reply.start(isCurrent ? "stale" : "linearizable")))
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

/** Carries out one request, and sends its response. */
class Reply implements Waiter<Operation.StepResult> {
  private readonly gateway: Gateway
  private readonly call: Call
  private readonly keys: Keys
  private readonly asked: Asked
  private consistency: Operation.Consistency = "linearizable"
  private keptBytes = 0

  constructor(gateway: Gateway, call: Call, keys: Keys, asked: Asked) {
    this.gateway = gateway
    this.call = call
    this.keys = keys
    this.asked = asked
  }

  get isOver(): boolean {
    return this.call.isOver
  }

  start(consistency: Operation.Consistency): void {
    const { asked } = this
    this.consistency = consistency
    if (mayBeLarge(asked)) return this.inParts()
    const isOperation = asked._tag === "Range" || asked._tag === "Transaction" || Operation.isPlain(asked)
    this.keys.submit(isOperation ? asked : transactionOf({ success: [asked] }), this, consistency)
  }

  succeed(result: Operation.StepResult): void {
    const { asked, gateway } = this
    if (asked._tag !== "Range") gateway.acknowledge(result.revision)
    const own = result._tag === "Transaction" && asked._tag !== "Transaction" ? result.results[0]! : result
    this.call.reply(Responses.result(gateway.sender, own))
  }

  fail(error: BackendError): void {
    // Nothing was changed.
    if (error.reason === "AnswerTooLarge") this.inParts()
    else this.call.finish(statusOf(this.call, error))
  }

  private inParts(): void {
    const { call } = this
    run(
      call,
      Effect.flatMap(this.parts(), ({ parts, size }) => {
        if (size > Limits.etcdResponseBytesMax) return Effect.fail(responseTooLarge)
        const streams = parts.map((part) => part instanceof Uint8Array ? Stream.succeed(part) : part)
        const all = Stream.mapError(Stream.flatten(Stream.fromIterable(streams)), (error) => statusOf(call, error))
        return Effect.map(call.sendInParts(size, all), () => call.finish())
      })
    )
  }

  private parts(): Effect.Effect<LargeResponses.Parts, BackendError> {
    const { asked, consistency, gateway, keys } = this
    const keep = (bytes: number): boolean =>
      (this.keptBytes += bytes) <= Limits.etcdKeptBytesMax && this.call.reserve(bytes)
    if (asked._tag === "Range") {
      const again = (revision: number) =>
        keys.stream({ ...asked, details: { ...asked.details, revision: asked.details?.revision || revision } }, "stale")
      return LargeResponses.range(() => gateway.sender, keys.stream(asked, consistency), again, keep)
    }
    const transaction = asked._tag === "Transaction" ? asked : transactionOf({ success: [asked] })
    return Effect.flatMap(keys.transact(transaction, consistency), (answer) => {
      gateway.acknowledge(answer.revision)
      return LargeResponses.step(gateway.sender, transaction === asked ? answer : answer.results[0]!, keep)
    })
  }
}

const responseTooLarge = Status.make(
  "ResourceExhausted",
  "the response has more than 2 GiB, which is the limit of gRPC: set a limit, and read the keys in pages"
)

/** Whether the store might cut its result. It refuses other results that are too large, and then changes nothing. */
const mayBeLarge = (step: Operation.Step): boolean =>
  step._tag === "Transaction"
    ? step.success.some(mayBeLarge) || step.failure.some(mayBeLarge)
    : step._tag === "Range" && Operation.returnsKeys(step) &&
      ((step.end.length > 0 && step.limit !== 1) || (step.details?.revision ?? 0) > 0)
