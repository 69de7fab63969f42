/**
 * Notices that a server of Node is closing. Its `close` waits for all connections, so one open page would keep a program from stopping:
 *
 *     server.close(() => app.close())
 *
 * Node has no event for the start of a close, so this looks at the server at an interval.
 */
// @effect-diagnostics globalTimers:off
import { AsyncLocalStorage } from "node:async_hooks"
import type { IncomingMessage, ServerResponse } from "node:http"
import type { Http2ServerResponse } from "node:http2"
import { Server, type Socket } from "node:net"
import * as Limits from "@dkv/shards/base/Limits"

/** `nodeListener` looks so often whether its server is closing. */
const closeCheckMillis = 250

/** A program may give the handler another `Request` than it has got, so the signal travels in the asynchronous context. */
const signals = new AsyncLocalStorage<AbortSignal | undefined>()

/** Aborted when the server of the current request has begun to close. */
export const signal = (): AbortSignal | undefined => signals.getStore()

/** Runs the code that answers a request. */
export const within = <A>({ socket }: IncomingMessage, outgoing: ServerResponse, answer: () => A): A => {
  const server: unknown = Reflect.get(socket, "server")
  if (!(server instanceof Server)) return answer()
  const watch = watches.get(server) ?? new Watch(server)
  watch.add(outgoing)
  return signals.run(watch.closing.signal, answer)
}

const watches = new WeakMap<Server, Watch>()

/** Mutable. It ends with the last connection of its closed server. */
class Watch {
  readonly closing = new AbortController()
  private readonly server: Server
  private readonly open = new Set<ServerResponse>()
  private readonly timer = setInterval(() => this.look(), closeCheckMillis).unref()
  /** Those that came after the first request. */
  private readonly sockets = new Set<Socket>()
  private closingMillis = 0

  constructor(server: Server) {
    this.server = server
    watches.set(server, this)
    server.on("connection", this.onConnection)
  }

  private readonly onConnection = (socket: Socket): void => {
    this.sockets.add(socket.once("close", () => this.sockets.delete(socket)))
  }

  add(outgoing: ServerResponse): void {
    const hangUp = hangUpOf(outgoing)
    this.open.add(outgoing)
    if (this.closing.signal.aborted) announce(outgoing)
    outgoing.once("close", () => {
      this.open.delete(outgoing)
      // Node closes only those connections that are idle at the start of its close.
      this.ifClosing(hangUp)
    })
  }

  private look(): void {
    if (this.server.listening && this.closing.signal.aborted) return this.end()
    this.ifClosing(() => {
      this.closing.abort()
      this.closingMillis += closeCheckMillis
      // A browser opens connections in advance. Node does not count these as idle.
      for (const socket of this.sockets) if (socket.bytesRead === 0) socket.destroy()
      for (const outgoing of this.open) {
        announce(outgoing)
        if (this.closingMillis > Limits.requestsMillis && isStalledStream(outgoing)) outgoing.destroy()
      }
    })
  }

  /** A server that gets its connections from the program never listens, and counts none. */
  private ifClosing(then: () => void): void {
    if (!this.server.listening) this.server.getConnections((_, count) => count > 0 ? then() : this.end())
  }

  private end(): void {
    clearInterval(this.timer)
    this.server.off("connection", this.onConnection)
    if (watches.get(this.server) === this) watches.delete(this.server)
  }
}

/** The client then sends no further request on this connection (RFC 9112 §9.6). */
const announce = (outgoing: ServerResponse): void => {
  if (!outgoing.headersSent && !("stream" in outgoing)) outgoing.setHeader("connection", "close")
}

/** Take it at the start, because a response forgets its connection at its end. It sends what was written, and then closes. */
const hangUpOf = (outgoing: ServerResponse): () => void => {
  const session = (outgoing as Partial<Pick<Http2ServerResponse, "stream">>).stream?.session
  const { socket } = outgoing.req
  return () => session === undefined ? socket.destroySoon() : session.close()
}

/** Its reader takes nothing, as on a laptop that sleeps. So the end of the stream would never be sent. */
const isStalledStream = (outgoing: ServerResponse): boolean =>
  outgoing.writableLength > 0 && outgoing.getHeader("content-type") === "text/event-stream"
