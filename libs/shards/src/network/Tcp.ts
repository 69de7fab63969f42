/**
 * The transport over TCP, with mutual TLS or without. A connection begins with one line from each side: the secret of the prefix,
 * and then `ok` or the reason for a refusal.
 *
 * Effect repeats a message for a runner that it cannot reach, and drops the reason. So both sides log the reason here.
 */
import type { Client } from "@dkv/client"
import { Address } from "@dkv/protocol"
import { ClientHello, Peek } from "@dkv/tls"
import * as NodeSocket from "@effect/platform-node/NodeSocket"
import { Effect, FiberSet, Semaphore } from "effect"
import type { Scope } from "effect"
import { Socket } from "effect/socket"
import cluster from "node:cluster"
import { timingSafeEqual } from "node:crypto"
import * as Net from "node:net"
import { ActorsError } from "../base/errors/ActorsError.ts"
import * as Limits from "../base/Limits.ts"
import * as Security from "./Security.ts"
import type { Transport } from "./Transport.ts"

const welcome = "ok"

/** Both sides log these, so they name the runner and the caller. The caller may be a runner itself. */
const refusals = {
  secret: "the caller does not have the secret of the runner's prefix: " +
    "check that both use the same cluster and prefix, and that no other runner has this address",
  certificate: (fault: string): string => `the runner does not accept the caller, because ${fault}`
}

export const make = Effect.fnUntraced(function*(
  files: Client.TlsFiles | undefined,
  isRunner: boolean,
  ofCluster?: Security.OfCluster
): Effect.fn.Return<Transport, ActorsError, Scope.Scope> {
  const security = yield* Security.make(files, isRunner, ofCluster)
  const [warnOfRunner, warnOfCaller] = [yield* makeWarner, yield* makeWarner]

  const listen: Transport["listen"] = Effect.fnUntraced(function*(address, secret, handler) {
    const fork = yield* FiberSet.makeRuntime()
    /** The connections that have not shown the secret, oldest first. */
    const unknown = new Set<Net.Socket>()

    const serve = Effect.fnUntraced(function*(raw: Net.Socket, from: string | undefined) {
      const { refusal, socket } = yield* inTime(admit(security, address, raw, secret))
      if (refusal !== undefined) {
        yield* warnOfCaller(refusal, `refused a connection from ${from}: ${refusal}`)
        return yield* inTime(endWith(socket, refusal))
      }
      unknown.delete(raw)
      socket.write(`${welcome}\n`)
      yield* handler(yield* batching(Effect.succeed(socket), { disableReconnects: true }))
    })

    const server = Net.createServer({ noDelay: true, keepAlive: true }, (raw) => {
      // An error without a listener would end the process. The reader of the socket gets it, too.
      raw.on("error", () => {})
      if (unknown.size >= Limits.handshakesMax) {
        // The oldest gives way, so that silent connections cannot keep the other processes out.
        const [oldest] = unknown
        unknown.delete(oldest!)
        oldest!.destroy()
      }
      unknown.add(raw)
      const from = raw.remoteAddress
      fork(Effect.catch(
        serve(raw, from),
        // Probes of the port end here, too.
        ({ message }) => Effect.logDebug(`a connection from ${from} has ended before its secret: ${message}`)
      )).addObserver(() => {
        unknown.delete(raw)
        raw.destroy()
      })
    })
    yield* Effect.addFinalizer(() => Effect.sync(() => server.close()))
    yield* bind(server, address)
    server.on(
      "error",
      ({ message }) => fork(warnOfCaller(message, `the runner cannot accept a connection: ${message}`))
    )
  })

  const connect: Transport["connect"] = (address, secret) =>
    batching(
      inTime(introduce(security.dialing(address), address, secret)).pipe(
        Effect.tapError(({ message }) => {
          const warning = `cannot connect to the runner ${Address.format(address)}, so calls for it wait: ${message}`
          return warnOfRunner(warning, warning)
        }),
        Effect.mapError((cause) =>
          new Socket.SocketError({ reason: new Socket.SocketOpenError({ kind: "Unknown", cause }) })
        )
      )
    )

  return { listen, connect, isRefusal: ({ reason }) => isRefused(reason) }
})

/** Whether it is certain that nothing listens at the address. */
export const refuses = (address: Address.Address): Effect.Effect<boolean> =>
  Effect.match(Effect.scoped(inTime(dial(address))), { onFailure: isRefused, onSuccess: () => false })

/** A host name may have several addresses. Some may not be reachable at all, but the runner may listen on one that was only slow. */
const isRefused = (error: unknown): boolean => hasCode(error, "ECONNREFUSED") && !hasCode(error, "ETIMEDOUT")

const hasCode = (error: unknown, code: string): boolean =>
  error instanceof AggregateError
    ? error.errors.some((each) => hasCode(each, code))
    : error instanceof Error && ((error as NodeJS.ErrnoException).code === code || hasCode(error.cause, code))

/** A socket that sends all writes of one turn of the event loop in one system call. One writer at a time waits for space. */
const batching = (
  open: Effect.Effect<Net.Socket, Socket.SocketError, Scope.Scope>,
  options?: { readonly disableReconnects: boolean }
): Effect.Effect<Socket.Socket> => {
  let current: Net.Socket | undefined
  const turn = Semaphore.makeUnsafe(1)
  const cork = Effect.sync(() => {
    const socket = current
    if (socket?.writableCorked !== 0) return
    socket.cork()
    setImmediate(() => socket.uncork())
  })
  return Effect.map(
    NodeSocket.fromDuplex(Effect.map(open, (socket) => current = socket), options),
    ({ reader, writer }) =>
      Socket.make({
        reader,
        writer: Effect.map(writer, (each) => ({
          ...each,
          write: (chunk) => turn.withPermit(Effect.andThen(cork, each.write(chunk)))
        }))
      })
  )
}

/** Logs one warning for each cause in an interval. */
const makeWarner = Effect.gen(function*() {
  const causes = new Set<string>()
  yield* Effect.forkScoped(Effect.forever(Effect.delay(Effect.sync(() => causes.clear()), Limits.warningMillis)))
  return (cause: string, warning: string): Effect.Effect<void> =>
    Effect.suspend(() => {
      if (causes.has(cause) || causes.size >= Limits.warningsMax) return Effect.void
      causes.add(cause)
      return Effect.logWarning(warning)
    })
})

const bind = (server: Net.Server, address: Address.Address): Effect.Effect<void, ActorsError> =>
  Effect.callback((resume) => {
    server.once("error", (cause: NodeJS.ErrnoException) => {
      const advice = cause.code !== "EADDRINUSE"
        ? "choose an address of this machine, or give one as listenAddress"
        : cluster.isWorker
        ? "each worker of node:cluster or PM2 is a runner, so give each its own port"
        : "stop the program that has this port, or choose another one"
      const message = `the runner cannot listen on ${Address.format(address)} (${cause.message}): ${advice}`
      resume(Effect.fail(new ActorsError({ message, cause })))
    })
    // The workers of `node:cluster` would share the port, and get each other's calls.
    const options = { ...address.host !== "" && { host: address.host }, port: address.port, exclusive: true }
    server.listen(options, () => resume(Effect.void))
  })

interface Admission {
  readonly socket: Net.Socket
  readonly refusal?: string | undefined
}

/** The handshake of the side that accepts. */
const admit = Effect.fnUntraced(function*(
  security: Security.Security,
  listen: Address.Address,
  raw: Net.Socket,
  secret: string
): Effect.fn.Return<Admission, ActorsError> {
  const offered = yield* Peek.peek(
    raw,
    (bytes) => bytes[0] === Peek.tlsRecord ? ClientHello.protocolsOf(bytes) : undefined
  )
  if (offered === "closed") return yield* closed()
  const { refusal, tls } = security.accepting(listen, offered)
  if (refusal !== undefined) return { socket: raw, refusal }
  let socket = raw
  if (tls !== undefined) {
    const accepted = yield* Effect.mapError(tls.sockets.accept(raw), errorOf)
    socket = accepted.socket
    const fault = tls.needsCertificate && accepted.certificate === undefined ? "it has no certificate" : accepted.fault
    if (fault !== undefined) return { socket, refusal: refusals.certificate(fault) }
  }
  const [shown, wanted] = [yield* readLine(socket), Buffer.from(secret)]
  const isKnown = shown.length === wanted.length && timingSafeEqual(shown, wanted)
  return { socket, refusal: isKnown ? undefined : refusals.secret }
})

/** The handshake of the side that connects. */
const introduce = Effect.fnUntraced(function*(
  tls: Security.Tls | undefined,
  { host, port }: Address.Address,
  secret: string
): Effect.fn.Return<Net.Socket, ActorsError, Scope.Scope> {
  const options = { host, port, noDelay: true, keepAlive: true }
  const socket = yield* tls === undefined
    ? dial(options)
    : Effect.mapError(
      tls.sockets.connect({ ...options, ...tls.protocol !== undefined && { ALPNProtocols: [tls.protocol] } }),
      ({ reason }) => errorOf(reason.cause as Error)
    )
  socket.write(`${secret}\n`)
  const answer = String(yield* readLine(socket))
  if (answer === welcome) return socket
  const isRefusal = /^the (?:runner|caller) [ -~]+$/.test(answer)
  return yield* new ActorsError({ message: isRefusal ? answer : "another program has this port: check the address" })
})

const dial = Effect.fnUntraced(function*(options: Net.TcpNetConnectOpts) {
  const socket = yield* Effect.acquireRelease(
    Effect.sync(() => Net.connect(options)),
    (socket) => Effect.sync(() => socket.destroy())
  )
  return yield* Effect.callback<Net.Socket, ActorsError>((resume) => {
    socket.once("connect", () => resume(Effect.succeed(socket)))
    socket.on("error", (cause) => resume(Effect.fail(errorOf(cause))))
  })
})

/** Returns the line without its end, or the start of one that is too long. The bytes after it stay unread. */
const readLine = Effect.fnUntraced(function*(socket: Net.Socket) {
  const size = yield* Peek.peek(socket, (bytes) => {
    const end = bytes.subarray(0, Limits.handshakeBytesMax).indexOf(0x0a)
    return end >= 0 ? end + 1 : bytes.length >= Limits.handshakeBytesMax ? Limits.handshakeBytesMax : "partial"
  })
  const line: Buffer | null = size === "closed" ? null : socket.read(size)
  return line === null ? yield* closed() : line.subarray(0, -1)
})

/** Waits until the other side closes. Closing with unread bytes would reset the connection, and the line could be lost. */
const endWith = (socket: Net.Socket, line: string): Effect.Effect<void> =>
  Effect.callback((resume) => {
    if (socket.destroyed) return resume(Effect.void)
    socket.once("close", () => resume(Effect.void)).resume().end(`${line}\n`)
  })

const inTime = <A, R>(step: Effect.Effect<A, ActorsError, R>): Effect.Effect<A, ActorsError, R> =>
  Effect.timeoutOrElse(step, {
    duration: Limits.handshakeMillis,
    orElse: () => new ActorsError({ message: `the other side has not answered within ${Limits.handshakeMillis} ms` })
  })

const closed = (): ActorsError => new ActorsError({ message: "the other side has closed the connection" })

/** The error for a host name with several addresses has no message of its own. */
const errorOf = (cause: Error): ActorsError =>
  new ActorsError({
    message: cause instanceof AggregateError ? cause.errors.map(({ message }) => message).join(", ") : cause.message,
    cause
  })
