/** The transport over TCP, with mutual TLS or without. A connection begins with the secret of its prefix. */
import type { Client } from "@dkv/client"
import { Address } from "@dkv/protocol"
import { Credentials, SecureSockets } from "@dkv/tls"
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import * as NodeSocket from "@effect/platform-node/NodeSocket"
import { Effect, FiberSet } from "effect"
import type { Scope } from "effect"
import { Socket } from "effect/socket"
import { timingSafeEqual } from "node:crypto"
import * as Net from "node:net"
import { ActorsError } from "../ActorsError.ts"
import * as Limits from "../Limits.ts"
import type { Transport } from "./Transport.ts"

export const make = Effect.fnUntraced(function*(
  files: Client.TlsFiles | undefined,
  isRunner: boolean
): Effect.fn.Return<Transport, ActorsError, Scope.Scope> {
  const tls = files === undefined ? undefined : yield* secureSockets(files, isRunner)

  const admit = Effect.fnUntraced(function*(raw: Net.Socket, secret: Buffer) {
    const { certificate, fault, socket } = tls === undefined ? { socket: raw } : yield* tls.accept(raw)
    if (tls !== undefined && (certificate === undefined || fault !== undefined)) {
      return yield* new ActorsError({ message: fault ?? "it has no certificate" })
    }
    const shown = yield* readExactly(socket, secret.length)
    if (shown.length === secret.length && timingSafeEqual(shown, secret)) return socket
    return yield* new ActorsError({ message: "it is from no process of this prefix, or only one side uses TLS" })
  }, Effect.timeout(Limits.handshakeMillis))

  const listen: Transport["listen"] = Effect.fnUntraced(function*(address, secret, handler) {
    const server = Net.createServer({ noDelay: true, keepAlive: true })
    yield* Effect.addFinalizer(() => Effect.sync(() => server.close()))
    const fork = yield* FiberSet.makeRuntime()
    server.on("connection", (raw) => {
      // An error without a listener would end the process. The reader of the socket gets it, too.
      raw.on("error", () => {})
      const from = raw.remoteAddress
      fork(
        admit(raw, Buffer.from(secret)).pipe(
          Effect.flatMap((socket) => Effect.flatMap(NodeSocket.fromDuplex(Effect.succeed(socket)), handler)),
          Effect.catch(({ message }) => Effect.logDebug(`refused a connection from ${from}: ${message}`)),
          Effect.ensuring(Effect.sync(() => raw.destroy()))
        )
      )
    })
    yield* Effect.callback<void, ActorsError>((resume) => {
      server.on("error", (cause) => {
        const message = `the runner cannot listen on ${
          Address.format(address)
        } (${cause.message}): give it another address`
        resume(Effect.fail(new ActorsError({ message, cause })))
      })
      server.listen({ ...address.host !== "" && { host: address.host }, port: address.port }, () => resume(Effect.void))
    })
  })

  const connect: Transport["connect"] = ({ host, port }, secret) => {
    const options = { host, port, noDelay: true, keepAlive: true }
    const opened: Effect.Effect<Net.Socket, Socket.SocketError, Scope.Scope> = tls?.connect(options) ?? dial(options)
    return NodeSocket.fromDuplex(
      Effect.tap(opened, (socket) => Effect.sync(() => socket.write(secret))),
      { openTimeout: Limits.handshakeMillis }
    )
  }

  return { listen, connect }
})

const secureSockets = Effect.fnUntraced(function*(files: Client.TlsFiles, isRunner: boolean) {
  const credentials = yield* Credentials.make({ ...files, trustedCaFile: files.caFile }, isRunner ? "both" : "client")
    .pipe(
      Effect.provide(NodeFileSystem.layer),
      Effect.mapError((cause) => new ActorsError({ message: cause.message, cause }))
    )
  return yield* SecureSockets.make(credentials, { asksForCertificate: true })
})

const dial = Effect.fnUntraced(function*(options: Net.TcpNetConnectOpts) {
  const socket = yield* Effect.acquireRelease(
    Effect.sync(() => Net.connect(options)),
    (socket) => Effect.sync(() => socket.destroy())
  )
  return yield* Effect.callback<Net.Socket, Socket.SocketError>((resume) => {
    socket.once("connect", () => resume(Effect.succeed(socket)))
    socket.on(
      "error",
      (cause) =>
        resume(Effect.fail(new Socket.SocketError({ reason: new Socket.SocketOpenError({ kind: "Unknown", cause }) })))
    )
  })
})

/** Returns fewer bytes if the connection ends first. */
const readExactly = (socket: Net.Socket, size: number): Effect.Effect<Buffer> =>
  Effect.callback((resume) => {
    const stop = () => socket.off("readable", read).off("close", ended)
    const done = (bytes: Buffer) => {
      stop()
      resume(Effect.succeed(bytes))
    }
    const ended = () => done(Buffer.alloc(0))
    const read = () => {
      const bytes = socket.read(size) as Buffer | null
      if (bytes !== null) done(bytes)
    }
    socket.on("readable", read).on("close", ended)
    return Effect.sync(() => void stop())
  })
