/** A request of Node's HTTP/1.1 server as an `Exchange`, so that one handler serves both versions of HTTP. */
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from "node:http"
import type { Exchange, Handler, Headers, Listener } from "./Exchange.ts"
import { ignore } from "./Exchange.ts"
import { empty, ErrorCode } from "../frames/Frame.ts"
import type { Fields, HeaderBlock } from "../hpack/HeaderBlock.ts"
import type { Account } from "./Memory.ts"

/** Mutable. The caller sets the time limits. */
export class Http1Exchange implements Exchange {
  readonly headers: Headers
  readonly account: Account
  readonly isHttp2 = false
  readonly isHttp10: boolean
  extraHeaders: Fields | undefined
  isLasting = false
  listener: Listener = ignore
  private readonly request: IncomingMessage
  private readonly response: ServerResponse
  private unsentBytes = 0
  private isWritable = true

  constructor(request: IncomingMessage, response: ServerResponse, account: Account) {
    this.request = request
    this.response = response
    this.account = account
    this.isHttp10 = request.httpVersion === "1.0"
    const headers = new Map([[":method", request.method ?? ""], [":path", request.url ?? ""]])
    for (const [name, value] of Object.entries(request.headers)) {
      headers.set(name === "host" ? ":authority" : name, String(value))
    }
    this.headers = headers
  }

  /** Call it once the response has its socket: Node does not close one that waits behind another. */
  serve(handler: Handler): void {
    const { request, response } = this
    request.on("data", (chunk: Buffer) => this.listener.data(chunk, false))
    request.once("end", () => this.listener.data(empty, true))
    response.on("drain", () => this.listener.drained())
    response.once("close", () => this.close())
    this.listener = handler(this)
  }

  private close(): void {
    const { listener } = this
    this.listener = ignore
    this.isWritable = false
    this.countUnsent(-this.unsentBytes)
    listener.closed(this.response.writableFinished ? ErrorCode.none : ErrorCode.connectionLost)
  }

  begin(head: HeaderBlock, isLast: boolean): void {
    if (!this.isWritable) return
    const { ":status": status, ...fields } = head.with(this.extraHeaders).lines
    this.response.writeHead(Number(status), fields as OutgoingHttpHeaders)
    if (isLast) this.end()
  }

  write(bytes: Uint8Array): boolean {
    if (!this.isWritable) return true
    this.countUnsent(bytes.length)
    return this.response.write(bytes, () => this.countUnsent(-Math.min(bytes.length, this.unsentBytes)))
  }

  end(): void {
    if (this.isWritable) this.response.end()
    this.isWritable = false
    this.request.resume()
  }

  abort(): void {
    this.isWritable = false
    this.response.destroy()
  }

  setPaused(isPaused: boolean): void {
    if (isPaused) this.request.pause()
    else this.request.resume()
  }

  private countUnsent(bytes: number): void {
    this.unsentBytes += bytes
    this.account.addUnsent(bytes)
  }
}
