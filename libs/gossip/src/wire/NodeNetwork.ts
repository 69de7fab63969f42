/** The network on Node's sockets: UDP and TCP with the same port number. */
import { Address } from "@dkv/transport"
import { Effect, Layer } from "effect"
import * as Dgram from "node:dgram"
import * as Net from "node:net"
import * as Os from "node:os"
import * as Limits from "./Limits.ts"
import * as Names from "./Names.ts"
import { type Listener, Network } from "./Network.ts"
import * as NodeDatagrams from "./NodeDatagrams.ts"
import * as NodeHosts from "./NodeHosts.ts"
import * as NodeStreams from "./NodeStreams.ts"
import * as Warn from "./Warn.ts"
import { WireError } from "./Wire.ts"

export interface Options {
  /** `HOST:PORT`. Port 0 is any free port. `:PORT` and `0.0.0.0:PORT` are all IPv4 interfaces, `[::]:PORT` adds IPv6. */
  readonly listen: string
  /** `HOST` or `HOST:PORT` for other members. The default is `listen`, or for all interfaces the machine's only address. */
  readonly advertise?: string | undefined
}

/** The port opens when the wire is built, because the key ring decides which addresses are allowed. */
export const layer = (options: Options): Layer.Layer<Network> =>
  Layer.succeed(Network, { open: (listener) => open(options, listener) })

/** Opens channels, listens nowhere, and drops all packets. */
export const layerDialOnly: Layer.Layer<Network> = Layer.succeed(Network, {
  open: (listener) => Effect.map(NodeStreams.make(listener), ({ dial }) => ({ address: "", send: () => {}, dial }))
})

const open = Effect.fnUntraced(function*({ advertise, listen }: Options, listener: Listener) {
  const local = Address.pathOf(listen) === undefined ? Address.parse(listen.trim()) : undefined
  if (local === undefined) return yield* new WireError({ message: Names.notAnAddress(listen) })
  const host = local.host || "0.0.0.0"
  const [ip] = yield* NodeHosts.resolve(host, listener.isLoopbackOnly, Infinity)
  const advertised = yield* Effect.mapError(
    Effect.fromResult(NodeHosts.advertised(host, advertise?.trim() || undefined, ownAddresses)),
    (message) => new WireError({ message })
  )
  if (listener.isLoopbackOnly) yield* NodeHosts.resolve(advertised.host, true, Infinity)
  const warn = yield* Warn.make
  // Debian gives the name of a machine the address 127.0.1.1.
  if (!listener.isLoopbackOnly && ip !== host && host !== "localhost" && NodeHosts.isLoopback(ip!)) {
    warn(
      `${host} is ${ip} here, so other machines cannot reach gossip: listen on :${local.port}, and advertise ${host}`
    )
  }
  const { accept, dial } = yield* NodeStreams.make(listener)
  const { tcp, udp } = yield* Effect.acquireRelease(
    bind(ip!, local.port, accept).pipe(
      Effect.retry({ times: Limits.portAttempts, while: ({ code }) => local.port === 0 && code === "EADDRINUSE" }),
      Effect.mapError((error) =>
        new WireError({ message: `Gossip cannot listen on ${listen}: ${causes[error.code ?? ""] ?? error.message}` })
      )
    ),
    (bound) =>
      Effect.callback<void>((resume) => {
        bound.tcp.close()
        // Node hands a datagram to the system one tick after `send`.
        process.nextTick(() => bound.udp.close(() => resume(Effect.void)))
      })
  )
  const onError = (error: Error) => warn(`The gossip port ${listen} has an error: ${error.message}`)
  tcp.on("error", onError)
  udp.on("error", onError)
  const address = Address.format({ host: advertised.host, port: advertised.port || udp.address().port })
  return { address, dial, send: yield* NodeDatagrams.make(udp, listener, warn) }
})

const bind = (ip: string, port: number, accept: (socket: Net.Socket) => void) =>
  Effect.callback<{ tcp: Net.Server; udp: Dgram.Socket }, NodeJS.ErrnoException>((resume) => {
    const tcp = Net.createServer(accept)
    const udp = Dgram.createSocket(Net.isIPv6(ip) ? "udp6" : "udp4")
    const fail = (error: Error) => {
      tcp.close()
      udp.close(() => resume(Effect.fail(error)))
    }
    tcp.maxConnections = Limits.connectionsMax
    tcp.once("error", fail).listen(
      port,
      ip,
      () =>
        udp.once("error", fail).bind(
          (tcp.address() as Net.AddressInfo).port,
          ip,
          () => resume(Effect.succeed({ tcp: tcp.off("error", fail), udp: udp.off("error", fail) }))
        )
    )
  })

const ownAddresses = () =>
  Object.values(Os.networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address))

const causes: Readonly<Record<string, string>> = {
  EADDRINUSE: "another program uses this TCP or UDP port. Stop it, or choose another port",
  EACCES: "this user may not use the port. Choose a port above 1023",
  EADDRNOTAVAIL: "the address does not belong to this machine. Listen on one that does"
}
