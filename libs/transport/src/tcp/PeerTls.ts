/** Mutual TLS between members: both sides of each connection show a certificate of the authority for members. */
import { Transport } from "@dkv/raft"
import { Credentials, Peek, SecureSockets } from "@dkv/tls"
import { CertificateMetrics } from "@dkv/tls/internal"
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { Effect } from "effect"
import type { Scope } from "effect"
import type * as Crypto from "node:crypto"
import { peerProtocol } from "./Caller.ts"
import { handshakeFailed } from "./PeerSecurity.ts"
import type { PeerSecurity } from "./PeerSecurity.ts"

export interface Options extends Credentials.Files {
  /** Valid for servers and for clients, and for the name at which the others reach this member. */
  readonly certFile: string
  readonly keyFile: string
  /** The authority for members. Without `allowedNames`, every server that it certifies is trusted as a member. */
  readonly trustedCaFile: string
  /**
   * To move a running cluster to TLS, restart its members with `accept`, then with `dial`, then with `require`. `accept`
   * takes connections of both kinds and dials without TLS, `dial` takes both and dials with TLS. Default `require`.
   */
  readonly mode?: "accept" | "dial" | "require" | undefined
}

export const make: (options: Options) => Effect.Effect<PeerSecurity, Transport.TransportError, Scope.Scope> = Effect
  .fnUntraced(function*(options) {
    const { mode = "require" } = options
    const credentials = yield* Credentials.make(options, "both").pipe(
      Effect.provide(NodeFileSystem.layer),
      Effect.mapError(({ cause, message }) => new Transport.TransportError({ message, cause }))
    )
    yield* CertificateMetrics.publish(credentials, "peer")
    const sockets = yield* SecureSockets.make(credentials, { asksForCertificate: true })
    return {
      open: Effect.fnUntraced(function*(raw, refuse) {
        yield* Effect.addFinalizer(() => Effect.sync(() => raw.destroySoon()))
        const first = yield* Peek.peek(raw, ([first]) => first ?? "partial")
        if (first === "closed") return yield* handshakeFailed
        if (first !== Peek.tlsRecord) {
          if (mode === "require") refuse(onlyTls)
          return raw
        }
        const { certificate, fault, socket } = yield* Effect.catch(
          sockets.accept(raw),
          (error) => Effect.andThen(Effect.logDebug("the handshake of a member failed", error), handshakeFailed)
        )
        yield* Effect.addFinalizer(() => Effect.sync(() => socket.destroySoon()))
        const reason = fault ?? faultOf(certificate)
        if (reason !== undefined) refuse(reason)
        return socket
      }),
      dial: mode === "accept" ? undefined : (target) => sockets.connect({ ...target, ALPNProtocols: [peerProtocol] })
    }
  })

const onlyTls =
  "this member accepts only TLS connections from members: start the other one with --peer-cert-file, or if it has --peer-tls accept, with --peer-tls dial"

const serverUse = "1.3.6.1.5.5.7.3.1"

/** OpenSSL has checked that the certificate is valid for clients. That of a member is valid for servers, too. */
const faultOf = (certificate: Crypto.X509Certificate | undefined): string | undefined =>
  certificate === undefined
    ? "it has no certificate: start it with --peer-cert-file"
    : certificate.keyUsage !== undefined && !certificate.keyUsage.includes(serverUse)
    ? "its certificate is for clients, not for members: make one that is valid for servers, too"
    : undefined
