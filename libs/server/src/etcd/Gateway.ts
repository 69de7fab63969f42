/** What all methods of the etcd API have in common: the caller, the metadata `hasleader`, the header of a response, and errors. */
import type { DescMessage, DescMethod, MessageInitShape, MessageShape } from "@bufbuild/protobuf"
import { type GrpcServer, Message, Status } from "@dkv/http2"
import { Admin } from "@dkv/protocol"
import { Metrics } from "@dkv/telemetry"
import { Effect, Result, Stream } from "effect"
import type { Scope } from "effect"
import type { Caller } from "../auth/Caller.ts"
import * as Backend from "../backend/Backend.ts"
import type { LeaderState } from "../backend/status/LeaderState.ts"
import type { Failure } from "../BackendError.ts"
import * as HttpCalls from "../http/HttpCalls.ts"
import { type HttpPeer, loginTextOf } from "../http/HttpPeer.ts"
import * as Limits from "../Limits.ts"
import * as RequestCounts from "./RequestCounts.ts"
import { Settings } from "./Settings.ts"
import * as Errors from "./wire/Errors.ts"
import * as Responses from "./wire/Responses.ts"

export type Call = GrpcServer.Call<HttpPeer>
export type Method = GrpcServer.Method<HttpPeer>

/** An error of `Backend`, or one of etcd. */
export type Fault = Failure | Status.Status

/** The fields of a response without its header. Without `revision`, the header has the newest one of this member. */
export type Fields<O extends DescMessage> = MessageInitShape<O> & { readonly revision?: number }

/** Mutable; one for each member. */
export class Gateway {
  readonly backend: Backend.Backend["Service"]
  readonly settings: Settings
  sender: Responses.Sender = Responses.senderOf(Admin.noMember, Admin.noMember, 0)
  private readonly count: RequestCounts.Count
  private hasLeader = false
  /**
   * The newest revision that a call has written through this member. A follower gets the result of a change before it has applied
   * it. In etcd, a member has applied what it has acknowledged, and programs rely on that in serializable reads and in watches.
   */
  private acknowledged = 0

  constructor(backend: Backend.Backend["Service"], settings: Settings, count: RequestCounts.Count) {
    this.backend = backend
    this.settings = settings
    this.count = count
  }

  follow({ cluster, hasLeader, member, term }: LeaderState): void {
    this.sender = Responses.senderOf(cluster, member, term)
    this.hasLeader = hasLeader
  }

  acknowledge(revision: number): void {
    if (revision > this.acknowledged) this.acknowledged = revision
  }

  /** Whether this member has applied all that it has acknowledged. Without a leader it cannot catch up, and has to serve as it is. */
  get isCurrent(): Effect.Effect<boolean> {
    return Effect.map(this.backend.revision, (revision) => revision >= this.acknowledged || !this.hasLeader)
  }

  get revision(): Effect.Effect<number> {
    return Effect.map(this.backend.revision, (revision) => Math.max(revision, this.acknowledged))
  }

  /** A method on bytes. `serve` runs without a fiber if the caller is known. */
  method(descriptor: DescMethod, serve: (call: Call, request: Uint8Array, caller: Caller) => void): Method {
    return this.openMethod(descriptor, (call, request) => {
      const { exchange: { headers }, peer } = call
      const known = peer.known(headers)
      if (known !== undefined) return serve(call, request, known)
      call.run(Effect.mapBoth(peer.identify(headers), {
        onFailure: (status) => status.code === "Unauthenticated" ? Errors.invalidToken : status,
        onSuccess: (caller) => serve(call, request, caller)
      }))
    })
  }

  /** The same for a method that does not look at the login of the call. */
  openMethod(descriptor: DescMethod, serve: (call: Call, request: Uint8Array) => void): Method {
    const type = descriptor.methodKind === "unary" ? "unary" : "stream"
    return {
      descriptor,
      start: (call, request) => {
        this.count(type, call.exchange.headers.get("client-api-version"))
        const bytesMax = this.settings.requestBytesMax + Limits.etcdMessageOverheadBytes
        if (request.length > bytesMax) {
          const message = `grpc: received message larger than max (${request.length} vs. ${bytesMax})`
          call.finish(Status.make("ResourceExhausted", message))
        } else if (!this.hasLeader && needsLeader(call)) call.finish(Errors.noLeader)
        else serve(call, request)
      }
    }
  }

  /** A method with one request and one response. */
  unary<I extends DescMessage, O extends DescMessage>(
    descriptor: Message.Described<I, O>,
    answer: (request: MessageShape<I>, calls: Backend.Calls, call: Call) => Effect.Effect<Fields<NoInfer<O>>, Fault>
  ): Method {
    return this.method(
      descriptor,
      (call, bytes, caller) =>
        this.answer(call, descriptor, bytes, (request) => answer(request, this.callsOf(call, caller), call))
    )
  }

  answer<I extends DescMessage, O extends DescMessage>(
    call: Call,
    { input, output }: Message.Described<I, O>,
    bytes: Uint8Array,
    answer: (request: MessageShape<I>) => Effect.Effect<Fields<NoInfer<O>>, Fault>
  ): void {
    run(
      call,
      decode(input, bytes).pipe(
        Effect.flatMap(answer),
        Effect.flatMap((fields) => this.encode(output, fields)),
        Effect.map((response) => call.reply(response))
      )
    )
  }

  encode<O extends DescMessage>(type: O, fields: Fields<NoInfer<O>>): Effect.Effect<Uint8Array> {
    return Effect.map(
      fields.revision === undefined ? this.revision : Effect.succeed(fields.revision),
      (revision) => Responses.withHeader(this.sender, revision, Message.encode(type, fields))
    )
  }

  callsOf(call: Call, caller: Caller): Backend.Calls {
    const timeoutMillis = call.timeoutMillis === Infinity ? Limits.apiTimeoutMillis : call.timeoutMillis
    return this.backend.as(caller, { ...HttpCalls.optionsOf(call), protocol: "etcd", timeoutMillis })
  }
}

export const make: Effect.Effect<Gateway, never, Backend.Backend | Scope.Scope> = Effect.gen(function*() {
  const backend = yield* Backend.Backend
  const gateway = new Gateway(backend, yield* Settings, RequestCounts.make(yield* Metrics.publisher))
  const following = Stream.runForEach(backend.standing, (state) => Effect.sync(() => gateway.follow(state)))
  yield* Effect.forkScoped(following, { startImmediately: true })
  return gateway
})

export const needsLeader = (call: Call): boolean => call.exchange.headers.get("hasleader") === "true"

export const statusOf = (call: Call, fault: Fault): Status.Status =>
  Errors.of(fault, loginTextOf(call.exchange.headers) !== undefined)

/** Runs an effect until the call is over. If the effect fails, so does the call. */
export const run = (call: Call, effect: Effect.Effect<unknown, Fault>): void =>
  call.run(Effect.mapError(effect, (fault) => statusOf(call, fault)))

export const decode = <I extends DescMessage>(
  type: I,
  bytes: Uint8Array
): Effect.Effect<MessageShape<I>, Status.Status> =>
  Effect.fromResult(Result.mapError(Message.decode(type, bytes), () => Errors.malformed))

/** An id of a member or a cluster, as a number of etcd, and back. */
export const numberOf = (id: string): bigint => BigInt(`0x${id}`)
export const idOf = (number: bigint): string => number.toString(16).padStart(16, "0")
