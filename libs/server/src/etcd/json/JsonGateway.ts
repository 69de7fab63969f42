/**
 * The JSON gateway of etcd under `/v3`. Like etcd's, it is a proxy: each request becomes a call of gRPC in this member, so it has the
 * same checks, limits and counters.
 */
import type { DescMethod } from "@bufbuild/protobuf"
import { Exchange, type Fields, type GrpcServer, HeaderBlock, Limits, Message, Status } from "@dkv/http2"
import type { Memory } from "@dkv/http2"
import { Envelope } from "@dkv/http2/internal"
import { Result } from "effect"
import { STATUS_CODES } from "node:http"
import type { HttpPeer } from "../../http/HttpPeer.ts"
import * as Target from "../../http/Target.ts"
import * as JsonPaths from "./JsonPaths.ts"
import { Splitter, toMessage } from "./JsonRequests.ts"
import { JsonResponse } from "./JsonResponse.ts"

export const handle =
  (grpc: GrpcServer.GrpcServer<HttpPeer>) =>
  (
    exchange: Exchange.Exchange,
    peer: HttpPeer
  ): Exchange.Listener => {
    const { path, segment } = Target.of(exchange.headers)
    const method = JsonPaths.methods.get(path.slice(segment.length + 1))
    if (method === undefined) return refuse(exchange, Status.make("NotFound", "Not Found"))
    if (exchange.headers.get(":method") !== "POST") {
      return refuse(exchange, Status.make("Unimplemented", "Method Not Allowed"), 405, { allow: "POST" })
    }
    const inner = new InnerExchange(exchange, method)
    return new RequestBody(inner, method, grpc.handle(inner, peer))
  }

/** Passes the objects of the body on as messages. Mutable. */
class RequestBody implements Exchange.Listener {
  private readonly inner: InnerExchange
  private readonly method: DescMethod
  private readonly call: Exchange.Listener
  private readonly objects = new Splitter()
  private heldBytes = 0
  private isOver = false

  constructor(inner: InnerExchange, method: DescMethod, call: Exchange.Listener) {
    this.inner = inner
    this.method = method
    this.call = call
  }

  data(bytes: Buffer, isLast: boolean): void {
    const { objects } = this
    if (this.isOver) return
    if (objects.size + bytes.length > Limits.messageBytesMax) return this.fail(Envelope.tooLarge)
    if (!this.inner.account.hasRoom(bytes.length)) return this.fail(Status.noMemory)
    objects.add(bytes)
    for (let next = objects.next(); next !== undefined && !this.isOver; next = objects.next()) this.pass(next)
    const rest = isLast ? objects.rest() : undefined
    // A body without an object is an empty request.
    if (isLast && !this.isOver && (rest !== undefined || !this.hasStream)) this.pass(rest ?? Buffer.alloc(0))
    if (isLast && !this.isOver) this.call.data(Buffer.alloc(0), true)
    this.hold(this.isOver ? 0 : objects.size)
  }

  drained(): void {
    this.call.drained()
  }

  stopping(): void {
    this.call.stopping()
  }

  closed(code: number): void {
    this.isOver = true
    this.hold(0)
    this.call.closed(code)
  }

  private get hasStream(): boolean {
    return this.method.methodKind === "bidi_streaming"
  }

  private pass(json: Uint8Array): void {
    const message = toMessage(this.method.input, json)
    if (Result.isFailure(message)) return this.fail(message.failure)
    this.isOver = !this.hasStream
    this.call.data(Envelope.wrap(message.success), this.isOver)
  }

  private fail(status: Status.Status): void {
    this.closed(0)
    this.inner.finish(status)
  }

  private hold(bytes: number): void {
    this.inner.account.add(bytes - this.heldBytes)
    this.heldBytes = bytes
  }
}

const metadataPrefix = "grpc-metadata-"

/** The exchange as the call sees it. It writes the messages of the call as JSON. Mutable. */
class InnerExchange implements Exchange.Exchange {
  readonly headers: Exchange.Headers
  readonly account: Memory.Account
  readonly isHttp2 = true
  extraHeaders: Fields | undefined
  private readonly outer: Exchange.Exchange
  private readonly method: DescMethod
  private message: JsonResponse | undefined
  /** The parts of a message of a stream, until it is complete. They may end within a field. */
  private readonly parts: Array<Uint8Array> = []
  private missingBytes = 0
  private hasBegun = false

  constructor(outer: Exchange.Exchange, method: DescMethod) {
    this.outer = outer
    this.method = method
    this.account = outer.account
    const headers = new Map(outer.headers)
    for (const [name, value] of outer.headers) {
      if (name.startsWith(metadataPrefix)) headers.set(name.slice(metadataPrefix.length), value)
    }
    this.headers = headers.set(":path", Message.pathOf(method)).set("content-type", "application/grpc")
  }

  get isLasting(): boolean {
    return this.outer.isLasting
  }

  set isLasting(isLasting: boolean) {
    this.outer.isLasting = isLasting
  }

  begin(head: HeaderBlock, isLast: boolean): void {
    if (isLast) this.end(head)
  }

  write(bytes: Uint8Array): boolean {
    if (this.method.methodKind !== "unary") return this.collect(bytes)
    const isFirst = this.message === undefined
    this.message ??= new JsonResponse(this.method.output, Envelope.lengthOf(bytes))
    const text = Buffer.from(this.message.convert(isFirst ? bytes.subarray(Envelope.headBytes) : bytes))
    const { isComplete } = this.message
    if (isComplete) this.message = undefined
    return this.send(text, isFirst && isComplete)
  }

  /** Some clients parse each chunk of HTTP/1.1 as one message. */
  private collect(bytes: Uint8Array): boolean {
    if (this.parts.push(bytes) === 1) this.missingBytes = Envelope.headBytes + Envelope.lengthOf(bytes)
    if ((this.missingBytes -= bytes.length) > 0) return true
    const message = Buffer.concat(this.parts.splice(0)).subarray(Envelope.headBytes)
    return this.send(
      Buffer.from(`{"result":${new JsonResponse(this.method.output, message.length).convert(message)}}\n`),
      false
    )
  }

  end(trailers?: HeaderBlock): void {
    this.finish(Status.fromResponse(new Map(), new Map(Object.entries(trailers?.fields ?? {}))))
  }

  finish(status: Status.Status | undefined): void {
    if (status === undefined) this.send(Buffer.alloc(0), true)
    else if (!this.hasBegun) refuse(this.outer, status, undefined, undefined, this.method.methodKind !== "unary")
    else if (this.method.methodKind === "unary") this.outer.abort()
    else this.outer.write(Buffer.from(`${JSON.stringify(streamErrorOf(status))}\n`))
    this.outer.end()
  }

  abort(): void {
    this.outer.abort()
  }

  setPaused(isPaused: boolean): void {
    this.outer.setPaused(isPaused)
  }

  private send(bytes: Uint8Array, isWhole: boolean): boolean {
    if (!this.hasBegun) this.outer.begin(headOf(200, isWhole ? { "content-length": String(bytes.length) } : {}), false)
    this.hasBegun = true
    return bytes.length === 0 || this.outer.write(bytes)
  }
}

const headOf = (status: number, more: Fields): HeaderBlock =>
  new HeaderBlock({
    ":status": String(status),
    "content-type": "application/json",
    "cache-control": "no-store",
    "x-content-type-options": "nosniff",
    ...more
  })

/** It has the fields of etcd 3.4 and of 3.6, because clients read either. So has an error in a stream. */
const errorOf = ({ code, message }: Status.Status): object => ({ error: message, code: Status.numberOf(code), message })

const streamErrorOf = ({ code, message }: Status.Status): object => {
  const [number, status] = [Status.numberOf(code), Status.httpStatusOf(code)]
  return { error: { code: number, message, grpc_code: number, http_code: status, http_status: STATUS_CODES[status] } }
}

const refuse = (
  exchange: Exchange.Exchange,
  status: Status.Status,
  httpStatus: number = Status.httpStatusOf(status.code),
  more: Fields = {},
  isStream = false
): Exchange.Listener => {
  const body = Buffer.from(isStream ? `${JSON.stringify(streamErrorOf(status))}\n` : JSON.stringify(errorOf(status)))
  const isHead = exchange.headers.get(":method") === "HEAD"
  exchange.begin(headOf(httpStatus, { ...more, "content-length": String(body.length) }), isHead)
  exchange.write(body)
  exchange.end()
  return Exchange.ignore
}
