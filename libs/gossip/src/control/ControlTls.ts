/** TLS on the control port. Changed files count at once, and a revoked certificate ends its connections. */
import { Credentials, Peek, SecureSockets, type TlsError } from "@dkv/tls"
import { Effect } from "effect"
import type { FileSystem, Scope } from "effect"
import type { Socket } from "node:net"

export interface Options extends Credentials.Files {
  readonly certFile: string
  readonly keyFile: string
  /** With `trustedCaFile`: whether each client needs a certificate. Default `required`. */
  readonly clientCert?: "required" | "optional" | undefined
  /** `accept` also serves plain connections, but only on loopback. Default `require`. */
  readonly mode?: "accept" | "require" | undefined
}

export interface Opened {
  readonly socket: Socket
  /** The common name of a trusted certificate, or empty. */
  readonly user: string
  /** Why all its calls are refused. */
  readonly refusal?: string
}

/** Undefined if the connection cannot be served. Set a time limit. */
export type Open = (raw: Socket) => Effect.Effect<Opened | undefined, TlsError>

const beginsTls = (raw: Socket) => Peek.peek(raw, (bytes) => bytes[0] === Peek.tlsRecord)

export const plain: Open = (socket) =>
  Effect.map(beginsTls(socket), (isTls) => isTls === false ? { socket, user: "" } : undefined)

export const make = Effect.fnUntraced(function*(
  options: Options,
  isOpen: boolean
): Effect.fn.Return<Open, TlsError, FileSystem.FileSystem | Scope.Scope> {
  const asksForCertificate = options.trustedCaFile !== undefined
  const sockets = yield* SecureSockets.make(yield* Credentials.make(options, "server"), {
    asksForCertificate,
    choose: (offered) => offered.find((protocol) => protocol === "h2")
  })
  return Effect.fnUntraced(function*(raw) {
    const isTls = yield* beginsTls(raw)
    if (isTls === "closed") return undefined
    if (!isTls) return { socket: raw, user: "", ...(isOpen || options.mode !== "accept") && { refusal: onlyTls } }
    const { certificate, fault, socket } = yield* sockets.accept(raw)
    if (fault !== undefined) return { socket, user: "", refusal: `this member refuses the client: ${fault}` }
    if (certificate === undefined && asksForCertificate && options.clientCert !== "optional") {
      return { socket, user: "", refusal: noCertificate }
    }
    const name: unknown = certificate?.toLegacyObject().subject.CN
    return { socket, user: typeof name === "string" ? name : "" }
  })
})

const onlyTls = "this member accepts only TLS connections: connect with its CA file (--cacert or --certs-dir)"

const noCertificate = "this member accepts only clients with a certificate: give one (--certs-dir)"
