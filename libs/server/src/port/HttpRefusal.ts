/**
 * Refuses an HTTP client that lacks TLS or a certificate, with the reason as the answer to its request. Most clients do
 * not show the text of a GOAWAY frame.
 *
 * A browser sends a CORS preflight without its certificate (Fetch Standard, "CORS protocol and credentials"), so that is
 * answered here. These connections never reach a gateway, and end after a short time.
 */
import { Exchange, GrpcServer, HeaderBlock, Http1Exchange, Http2Server, Memory, Status } from "@dkv/http2"
import { Effect } from "effect"
import * as Http from "node:http"
import type { Socket } from "node:net"
import * as Limits from "../Limits.ts"

/** Answers a preflight. Returns undefined for a request that is to be refused. */
export type Preflight = (exchange: Exchange.Exchange) => Exchange.Listener | undefined

const millisMax = Limits.refusalMillis + Limits.lingerMillis

export const serveHttp2 = (socket: Socket, message: string, preflight?: Preflight): Effect.Effect<void> => {
  const status = Status.make("PermissionDenied", message)
  const handler: Exchange.Handler = (exchange) => preflight?.(exchange) ?? GrpcServer.refuse(exchange, status)
  return Http2Server.make.pipe(
    Effect.flatMap(({ serve }) => serve(socket, handler, Effect.sleep(Limits.refusalMillis))),
    Effect.timeoutOption(millisMax),
    Effect.scoped,
    Effect.asVoid
  )
}

/** Answers one request. */
export const serveHttp1 = (socket: Socket, message: string, preflight: Preflight): Effect.Effect<void> =>
  Effect.callback<void>((resume) => {
    if (socket.destroyed) return resume(Effect.void)
    socket.once("close", () => resume(Effect.void))
    const server = Http.createServer({ maxHeaderSize: Limits.httpHeadBytesMax })
    let hasAnswered = false
    server.on("request", (request, response) => {
      // Node would keep each pipelined request in memory.
      if (hasAnswered) return void socket.destroy()
      hasAnswered = true
      response.shouldKeepAlive = false
      new Http1Exchange(request, response, new Memory.Account())
        .serve((exchange) => preflight(exchange) ?? forbid(exchange, message))
    })
    server.emit("connection", socket)
    // Reading the first bytes has left the stream paused.
    socket.resume()
  }).pipe(Effect.timeoutOption(millisMax), Effect.asVoid)

const forbid = (exchange: Exchange.Exchange, message: string): Exchange.Listener => {
  const body = Buffer.from(`${message}\n`)
  const fields = {
    ":status": "403",
    "content-type": "text/plain; charset=utf-8",
    "content-length": String(body.length)
  }
  exchange.begin(new HeaderBlock(fields), false)
  exchange.write(body)
  exchange.end()
  return Exchange.ignore
}
