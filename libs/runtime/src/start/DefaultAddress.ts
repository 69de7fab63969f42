/** The address of a runner whose program gives none. It is on loopback unless its member has peers on other machines. */
import { Address } from "@dkv/protocol"
import { Credentials } from "@dkv/tls"
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { Effect } from "effect"
import * as Net from "node:net"
import { ActorsError } from "@dkv/shards/base/errors/ActorsError"
import type { Options } from "../Options.ts"

type Chosen = Effect.Effect<Pick<Options, "address" | "listenAddress">, ActorsError>

type Identity = Pick<Credentials.Files, "certFile" | "keyFile">

export interface Peer {
  readonly peerAddress: string
  readonly listenPeerAddress: string
}

/** A firewall needs a fixed port. The next one may belong to another member on the same machine. */
const portDistance = 1000

export const beside = ({ listenPeerAddress, peerAddress }: Peer, identity?: Identity): Chosen =>
  Address.isLoopback(peerAddress)
    ? onLoopback(identity, Address.parse(peerAddress)!.host)
    : Effect.succeed({ address: shifted(peerAddress), listenAddress: shifted(listenPeerAddress) })

export const forCluster = (endpoints: ReadonlyArray<string>, identity?: Identity): Chosen => {
  const distant = endpoints.find((endpoint) => {
    const address = Address.fromText(endpoint.replace(/^https:\/\//i, ""), 0)
    return address?.host !== "" && (address === undefined || !Address.isLoopback(Address.format(address)))
  })
  return distant === undefined ? onLoopback(identity) : Effect.fail(
    new ActorsError({
      message:
        `the cluster at ${distant} is not on loopback, so this runner needs an address that other machines reach: ` +
        "set DKV_ACTORS_ADDRESS, or the option address, such as 10.0.0.7:4000"
    })
  )
}

const shifted = (text: string): string => {
  const { host, port } = Address.parse(text)!
  return Address.format({ host: host === "*" ? "" : host, port: port + portDistance })
}

const usualHost = "127.0.0.1"

/** With TLS, the others accept only a host that the certificate names. */
const onLoopback = (identity: Identity | undefined, memberHost: string = usualHost): Chosen =>
  Effect.gen(function*() {
    if (identity?.certFile === undefined) return yield* withFreePort(usualHost)
    const { own: [certificate] } = yield* Credentials.read(identity).pipe(
      Effect.provide(NodeFileSystem.layer),
      Effect.mapError((cause) => new ActorsError({ message: cause.message, cause }))
    )
    const isNamed = (host: string): boolean =>
      (Net.isIP(host) === 0 ? certificate?.checkHost(host) : certificate?.checkIP(host)) !== undefined
    return yield* withFreePort([usualHost, memberHost, "localhost"].find(isNamed) ?? usualHost)
  })

/** Any free port will do, because the other processes read the address from the store. */
const withFreePort = (host: string): Chosen => Effect.callback((resume) => {
  const server = Net.createServer((socket) => socket.destroy())
  server.once("error", (cause) => {
    const message = `the runner finds no free port on loopback (${cause.message}): set DKV_ACTORS_ADDRESS`
    resume(Effect.fail(new ActorsError({ message, cause })))
  })
  server.listen({ host, port: 0, exclusive: true }, () => {
    const { port } = server.address() as Net.AddressInfo
    server.close(() => resume(Effect.succeed({ address: Address.format({ host, port }) })))
  })
})
