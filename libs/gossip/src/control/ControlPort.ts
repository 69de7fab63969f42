/** The port for clients: `ctl.ControlService`, reflection and health. An *open* address needs TLS and a login. */
import { type Exchange, GrpcHealth, GrpcReflection, GrpcServer, Http2Server, Status } from "@dkv/http2"
import { Address } from "@dkv/transport"
import { Effect, Layer } from "effect"
import type { FileSystem, Scope } from "effect"
import type { Socket } from "node:net"
import * as NodeHosts from "../wire/NodeHosts.ts"
import { WireError } from "../wire/Wire.ts"
import { Calls } from "./Calls.ts"
import * as ControlListener from "./ControlListener.ts"
import * as ControlService from "./ControlService.ts"
import * as ControlTls from "./ControlTls.ts"
import * as Limits from "./Limits.ts"

export interface Options {
  /** `HOST:PORT`. Default `127.0.0.1:9022`. */
  readonly address?: string | undefined
  readonly tls?: ControlTls.Options | undefined
  /** Treats a loopback address as open too, for example behind a proxy. All others always are. */
  readonly isOpen?: boolean | undefined
  /** Called once for each connection. Default: the login is a client certificate, and `root` is the administrator. */
  readonly logins?: ((client: Client) => Gate) | undefined
  /** Default and maximum: 1024. */
  readonly connectionsMax?: number | undefined
}

export interface Client {
  readonly socket: Socket
  readonly remote: string
  /** The common name of its trusted certificate, or empty. */
  readonly user: string
  /** If so, calls without a login must be refused. */
  readonly isOpen: boolean
}

/** Admits one call, or fails with the reason. */
export type Gate = (
  headers: Exchange.Headers,
  needs: "login" | "administrator"
) => Effect.Effect<ControlService.Admitted, Status.Status>

/** Fails if the address is not valid, or is open without TLS and logins. It opens nothing. */
export const check = Effect.fnUntraced(function*(
  { address = "127.0.0.1:9022", logins, tls, ...options }: Options
): Effect.fn.Return<Address.HostPort & { readonly isOpen: boolean }, WireError> {
  const refuse = (fault: string) => new WireError({ message: `the gossip control address ${address} ${fault}` })
  const parsed = Address.pathOf(address) === undefined ? Address.parse(address.trim()) : undefined
  if (parsed === undefined) return yield* refuse("is not valid: write HOST:PORT")
  const host = (yield* NodeHosts.resolve(parsed.host || "0.0.0.0", false))[0]!
  const isOpen = options.isOpen === true || (yield* Effect.isFailure(NodeHosts.resolve(host, true)))
  if (isOpen && (tls === undefined || (logins === undefined && tls.trustedCaFile === undefined))) {
    return yield* refuse(
      "is open to other machines, so it needs TLS and a login: give a certificate, its key and the CA of the " +
        "clients (--certs-dir), or use 127.0.0.1"
    )
  }
  return { host, port: parsed.port, isOpen }
})

/** Serves until the scope closes, and returns the bound address. */
export const serve = Effect.fnUntraced(function*(
  options: Options
): Effect.fn.Return<Address.HostPort, WireError, Calls | FileSystem.FileSystem | Scope.Scope> {
  const { connectionsMax = Infinity, logins = byCertificate, tls } = options
  const { isOpen, ...address } = yield* check(options)
  const open = tls === undefined
    ? ControlTls.plain
    : yield* Effect.mapError(ControlTls.make(tls, isOpen), ({ message }) => new WireError({ message }))
  const grpc = yield* services
  const http2 = yield* Http2Server.make
  const serveOne = Effect.fnUntraced(
    function*(raw: Socket, keep: () => void) {
      const remote = `${raw.remoteAddress}:${raw.remotePort}`
      const opened = yield* Effect.timeout(open(raw), Limits.handshakeMillis)
      if (opened === undefined) return
      const { refusal, socket, user } = opened
      if (refusal !== undefined) {
        const status = Status.make("Unauthenticated", refusal)
        return yield* Effect.timeout(
          http2.serve(socket, (call) => GrpcServer.refuse(call, status)),
          Limits.refusalMillis
        )
      }
      const admit = logins({ socket, remote, user, isOpen })
      const gate: Gate = (headers, needs) => Effect.tap(admit(headers, needs), Effect.sync(keep))
      yield* http2.serve(socket, (exchange) => grpc.handle(exchange, gate))
    },
    Effect.catch((error) => Effect.logDebug("a connection to the gossip control port ended", error)),
    Effect.catchDefect((defect) => Effect.logError("a connection to the gossip control port failed", defect))
  )
  const bound = yield* ControlListener.listen(address, Math.min(connectionsMax, Limits.connectionsMax), serveOne)
  yield* Effect.logInfo(`serving gossip clients on ${Address.format(bound)}`)
  return bound
})

export const layer = (options: Options = {}): Layer.Layer<never, WireError, Calls | FileSystem.FileSystem> =>
  Layer.effectDiscard(serve(options))

const services = Effect.gen(function*() {
  const calls = yield* Calls
  const grpc = yield* GrpcServer.make<Gate>()
  yield* grpc.add([
    ...ControlService.methods<Gate>(calls, ({ exchange, peer }, needs) => peer(exchange.headers, needs)),
    ...GrpcHealth.methods(grpc, Effect.isSuccess(calls.status)),
    ...GrpcReflection.methods(grpc)
  ])
  return grpc
})

const byCertificate = ({ isOpen, remote, user }: Client): Gate => (_, needs) =>
  user === "" && isOpen
    ? Effect.fail(Status.make("Unauthenticated", "this member needs a login: give a certificate with one common name"))
    : needs === "administrator" && user !== "" && user !== "root"
    ? Effect.fail(Status.make("PermissionDenied", "only the user root may do this: give the certificate of root"))
    : Effect.succeed({ caller: user || remote })
