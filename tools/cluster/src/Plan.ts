/** The plan of the local cluster: names, addresses and directories, from the flags. */
import type { Client } from "@dkv/client"
import { Schema } from "effect"
import * as Limits from "./Limits.ts"

/** The cluster cannot be started. The message is one line that says what to do. */
export class ClusterError extends Schema.TaggedError<ClusterError>()("ClusterError", {
  message: Schema.String
}) {}

export interface Options {
  readonly nodes: number
  /** An absolute path. */
  readonly dataDir: string
  /** The ports of the first member. The other members get the next ones. */
  readonly clientPort: number
  readonly peerPort: number
  /** Members and clients use certificates, which are made at the start. */
  readonly tls?: boolean
  /** `rootKey` is an absolute path. From `port` on, each member gets a gossip port and a control port. */
  readonly gossip?: { readonly rootKey: string; readonly port: number } | undefined
}

export interface PlannedMember {
  readonly name: string
  readonly clientPort: number
  readonly peerPort: number
  readonly dataDir: string
  readonly logFile: string
  readonly gossip?: { readonly rootKey: string; readonly port: number; readonly controlPort: number }
  /** The certificates of the member, and those with which it is asked for its status. */
  readonly certs?: { readonly own: string; readonly client: Client.TlsFiles }
}

export interface Plan {
  readonly options: Options
  readonly members: ReadonlyArray<PlannedMember>
}

/** Returns the plan for these options, or an error that names the option to change. */
export const make = (options: Options): Plan | ClusterError => {
  const { clientPort, gossip, nodes, peerPort } = options
  const refuse = (message: string) => new ClusterError({ message })
  if (!Number.isInteger(nodes) || nodes < 1 || nodes > Limits.nodesMax) {
    return refuse(`--nodes must be 1 to ${Limits.nodesMax}, not ${nodes}`)
  }
  for (const [flag, port] of [["--client-port", clientPort], ["--peer-port", peerPort]] as const) {
    if (!Number.isInteger(port) || port < 1 || port + nodes - 1 > 65_535) {
      return refuse(`${flag} must be 1 to ${65_536 - nodes} for ${nodes} members, not ${port}`)
    }
  }
  if (Math.abs(clientPort - peerPort) < nodes) {
    return refuse(
      `client ports ${range(clientPort, nodes)} and peer ports ${
        range(peerPort, nodes)
      } overlap: change --client-port or --peer-port`
    )
  }
  if (gossip !== undefined) {
    const { port } = gossip
    if (port < 1 || port + 2 * nodes > 65_536) {
      return refuse(`--gossip-port must be 1 to ${65_536 - 2 * nodes} for ${nodes} members, not ${port}`)
    }
    if ([clientPort, peerPort].some((first) => first < port + 2 * nodes && port < first + nodes)) {
      return refuse(`gossip ports ${range(port, 2 * nodes)} overlap the client or peer ports: change --gossip-port`)
    }
  }
  return {
    options,
    members: Array.from({ length: nodes }, (_, index) => ({
      name: `dkv-${index}`,
      clientPort: clientPort + index,
      peerPort: peerPort + index,
      dataDir: `${options.dataDir}/dkv-${index}`,
      logFile: `${options.dataDir}/logs/dkv-${index}.log`,
      ...gossip && { gossip: { ...gossip, port: gossip.port + 2 * index, controlPort: gossip.port + 2 * index + 1 } },
      ...options.tls === true && { certs: certsOf(options, `dkv-${index}`) }
    }))
  }
}

/** The directory of the certificates, and the user with which the runner connects. */
export const certsDirectory = ({ dataDir }: Options): string => `${dataDir}/certs`
export const user = "root"

const certsOf = (options: Options, name: string) => {
  const directory = certsDirectory(options)
  const own = `${directory}/${user}`
  return {
    own: `${directory}/${name}`,
    client: { caFile: `${own}/ca.pem`, certFile: `${own}/client.pem`, keyFile: `${own}/client.key` }
  }
}

const range = (first: number, count: number): string => count === 1 ? `${first}` : `${first}-${first + count - 1}`

export const clientAddress = (member: PlannedMember): string => `127.0.0.1:${member.clientPort}`

export const peerAddress = (member: PlannedMember): string => `127.0.0.1:${member.peerPort}`

/** The address at which the other members reach this one. */
export const advertisedAddress = (member: PlannedMember): string => `localhost:${member.peerPort}`

/** The arguments of `dkv` for one member. */
export const argumentsFor = (plan: Plan, member: PlannedMember): ReadonlyArray<string> => [
  "--name",
  member.name,
  `--initial-cluster=${plan.members.map((other) => `${other.name}=${advertisedAddress(other)}`).join(",")}`,
  "--initial-cluster-state=new",
  `--data-dir=${member.dataDir}`,
  `--listen-peer-address=localhost:${member.peerPort}`,
  `--listen-client-address=localhost:${member.clientPort}`,
  ...member.certs === undefined ? [] : [`--certs-dir=${member.certs.own}`],
  ...member.gossip === undefined ? [] : [
    "--gossip",
    `--gossip-root-key=${member.gossip.rootKey}`,
    `--gossip-listen-address=127.0.0.1:${member.gossip.port}`,
    `--gossip-control-address=127.0.0.1:${member.gossip.controlPort}`,
    `--gossip-join=${plan.members.map((other) => `127.0.0.1:${other.gossip!.port}`).join(",")}`
  ]
]
