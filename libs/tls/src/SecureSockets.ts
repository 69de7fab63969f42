/**
 * TLS on accepted and dialled connections. Changed certificates count for the next connection. An open one ends when the
 * certificate of its other side was revoked, or when its authority is no longer trusted.
 *
 * No session is resumed, so that every connection shows its certificate.
 */
import { Effect } from "effect"
import type { Scope } from "effect"
import { Socket } from "effect/socket"
import { AsyncLocalStorage } from "node:async_hooks"
import * as Crypto from "node:crypto"
import * as Net from "node:net"
import * as Tls from "node:tls"
import { secretsOf } from "./Credentials.ts"
import type { Credentials, Material } from "./Credentials.ts"
import * as Fault from "./Fault.ts"
import { TlsError } from "./TlsError.ts"

export interface Options {
  /** Ask the other side of accepted connections for its certificate. */
  readonly asksForCertificate: boolean
  /**
   * Chooses a protocol from those that a client offers in its handshake (RFC 7301). Most programs offer none. Without this,
   * the first one is chosen.
   */
  readonly choose?: ((offered: ReadonlyArray<string>) => string | undefined) | undefined
}

export interface Accepted {
  readonly socket: Tls.TLSSocket
  /** That of the other side, if it has one. */
  readonly certificate: Crypto.X509Certificate | undefined
  /** Why its certificate is not accepted. Only tell the other side, and close the connection. */
  readonly fault: string | undefined
}

export interface SecureSockets {
  /** Takes over an accepted connection. Set a time limit. It is closed if the handshake fails. */
  readonly accept: (raw: Net.Socket) => Effect.Effect<Accepted, TlsError>
  /**
   * Connects, checks the certificate of the other side and its name, and closes the connection with the scope. The cause of
   * the error is a `TlsError` if another attempt would not help.
   */
  readonly connect: (
    options: Net.TcpNetConnectOpts & { readonly host: string } & Pick<Tls.ConnectionOptions, "ALPNProtocols">
  ) => Effect.Effect<Tls.TLSSocket, Socket.SocketError, Scope.Scope>
}

export const make: (
  credentials: Credentials,
  options: Options
) => Effect.Effect<SecureSockets, never, Scope.Scope> = Effect.fnUntraced(function*(credentials, options) {
  const open = new Map<Tls.TLSSocket, Verified>()
  /** Why a verified connection is not accepted. It ends when there is a reason later. */
  const check = (socket: Tls.TLSSocket, verified: Verified): string | undefined => {
    const fault = Fault.ofPeer(credentials.current(), verified.certificate, verified.material)
    if (fault === undefined) {
      open.set(socket, verified)
      socket.once("close", () => open.delete(socket))
    }
    return fault
  }
  /** What new connections are verified with. */
  let used = credentials.current()
  const server = makeServer(options)
  setContext(server, used)
  let context: Tls.SecureContext | undefined
  yield* credentials.onChange((material) => {
    setContext(server, material)
    context = undefined
    used = material
    for (const [socket, verified] of open) {
      if (Fault.ofPeer(material, verified.certificate, verified.material) !== undefined) socket.destroy()
    }
  })

  /** Node tells the server, and not the connection, how a handshake ends. */
  const handshakes = new AsyncLocalStorage<Handshake>()
  server.on("secureConnection", (socket) => {
    const { done } = handshakes.getStore() ?? {}
    if (done === undefined) socket.destroy()
    else done(socket)
  })
  server.on("tlsClientError", (error) => {
    const handshake = handshakes.getStore()
    if (handshake !== undefined) handshake.error = error
  })

  const shakeHands = (raw: Net.Socket): Effect.Effect<Tls.TLSSocket, TlsError> =>
    Effect.callback((resume) => {
      const handshake: Handshake = {}
      const end = () => {
        // All that this connection starts later keeps the object.
        delete handshake.done
        raw.off("close", closed)
      }
      const closed = () => {
        end()
        const { error: cause } = handshake
        const message = "the handshake failed, or the connection was closed"
        resume(Effect.fail(new TlsError({ message, ...cause !== undefined && { cause } })))
      }
      if (raw.destroyed) return closed()
      raw.once("close", closed)
      handshake.done = (socket) => {
        end()
        // An error without a listener would end the process. The reader of the socket gets it, too.
        socket.on("error", () => {})
        resume(Effect.succeed(socket))
      }
      handshakes.run(handshake, () => server.emit("connection", raw))
      return Effect.sync(() => {
        end()
        raw.destroy()
      })
    })

  return {
    accept: (raw) =>
      Effect.suspend(() => {
        const material = used
        return Effect.map(shakeHands(raw), (socket) => {
          const certificate = certificateOf(socket)
          const fault = certificate === undefined
            ? undefined
            : socket.authorized
            ? check(socket, { certificate, material })
            : Fault.ofCertificate(String(socket.authorizationError))
          return { socket, certificate, fault }
        })
      }),
    connect: Effect.fnUntraced(function*(options) {
      const material = used
      const socket = yield* dial({
        ...options,
        ...Net.isIP(options.host) === 0 && { servername: options.host },
        secureContext: context ??= dialingContext(material),
        // Otherwise a variable of the environment turns off all checks.
        rejectUnauthorized: true
      })
      const certificate = certificateOf(socket)
      if (certificate === undefined) return yield* openError(new Error("the connection was closed"))
      const fault = check(socket, { certificate, material })
      if (fault !== undefined) return yield* openError(new TlsError({ message: fault }))
      return socket
    })
  }
})

/** For a client that calls `Tls.connect` itself. It checks the server as `connect` does, but only at the handshake. */
export const dialOptions = (material: Material): Tls.ConnectionOptions => ({
  secureContext: dialingContext(material),
  rejectUnauthorized: true,
  checkServerIdentity: (host, certificate) => {
    const fault = Fault.ofPeer(material, new Crypto.X509Certificate(certificate.raw), material)
    return fault === undefined ? Tls.checkServerIdentity(host, certificate) : new TlsError({ message: fault })
  }
})

/** The certificate of the other side, and what OpenSSL has verified it with. */
interface Verified {
  readonly certificate: Crypto.X509Certificate
  readonly material: Material
}

/** Mutable: a handshake with an accepted connection. `done` is absent after its end. */
interface Handshake {
  done?: (socket: Tls.TLSSocket) => void
  error?: Error
}

/** Where a `Tls.Server` keeps its context. */
interface ServerInternals {
  readonly _sharedCreds: { readonly context: { readonly setAllowPartialTrustChain: () => void } }
}

const setContext = (server: Tls.Server, material: Material): void => {
  const secrets = secretsOf(material)
  server.setSecureContext({ ...secrets, secureOptions: Crypto.constants.SSL_OP_NO_TICKET })
  // A server of Node 22 and 24 drops this option, and takes no finished context.
  if (secrets.allowPartialTrustChain === true) {
    const { _sharedCreds: shared } = server as unknown as ServerInternals
    shared.context.setAllowPartialTrustChain()
  }
}

/** Without a file of authorities, those count that Node and this machine trust. */
const dialingContext = (material: Material): Tls.SecureContext =>
  Tls.createSecureContext({
    ...material.ca === undefined && { ca: [...Tls.getCACertificates("default"), ...Tls.getCACertificates("system")] },
    ...secretsOf(material)
  })

/** It never listens. Connections are given to it. */
const makeServer = ({ asksForCertificate, choose }: Options): Tls.Server =>
  Tls.createServer({
    requestCert: asksForCertificate,
    // The fault of a certificate is left to the code that accepts the connection, which can report it to the client.
    rejectUnauthorized: false,
    ALPNCallback: ({ protocols }) => choose === undefined ? protocols[0] : choose(protocols)
  })

/**
 * That of the other side. Of the certificates beside it, Node does not tell which ones OpenSSL has verified.
 * `getPeerX509Certificate` removes it from the socket of a client, so that later calls do not find it.
 */
const certificateOf = (socket: Tls.TLSSocket): Crypto.X509Certificate | undefined => {
  const raw: Buffer | undefined = socket.getPeerCertificate()?.raw
  return raw === undefined ? undefined : new Crypto.X509Certificate(raw)
}

const openError = (cause: unknown): Socket.SocketError =>
  new Socket.SocketError({ reason: new Socket.SocketOpenError({ kind: "Unknown", cause }) })

const dial = (options: Tls.ConnectionOptions): Effect.Effect<Tls.TLSSocket, Socket.SocketError, Scope.Scope> =>
  Effect.flatMap(
    Effect.acquireRelease(
      Effect.sync(() => Tls.connect(options)),
      (socket) => Effect.sync(() => socket.authorized ? socket.destroySoon() : socket.destroy())
    ),
    (socket) =>
      Effect.callback((resume) => {
        socket.once("secureConnect", () => resume(Effect.succeed(socket)))
        socket.on("error", (cause) => {
          const fault = Fault.ofHandshake(cause)
          const error = fault === undefined ? Fault.ofClosed(cause) ?? cause : new TlsError({ message: fault, cause })
          resume(Effect.fail(openError(error)))
        })
      })
  )
