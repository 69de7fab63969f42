/**
 * Which certificates secure a connection to a runner: those of the option `tls`, or those of the cluster.
 *
 * With those of the cluster, the runner's port works like its member's. Replicas show the certificates of members to each other. A
 * process that only calls shows that of a user, and gets the one for clients. The protocol in the handshake (ALPN, RFC 7301) chooses
 * between them. It grants nothing, because each side checks the other against its own authority.
 */
import type { Client } from "@dkv/client"
import { Address } from "@dkv/protocol"
import { type Certificate, Credentials, SecureSockets } from "@dkv/tls"
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { Effect, type Scope } from "effect"
import { ActorsError } from "../base/errors/ActorsError.ts"

/** The steps of a move to the certificates of the cluster. Before `require`, a runner also accepts what it has accepted so far. */
export const modes = ["accept", "dial", "require"] as const

export interface ClientPort extends Credentials.Files {
  readonly clientCert: "required" | "optional"
}

export interface OfCluster {
  /** The default is `byAddress`: it is `accept` on loopback, and `require` elsewhere. */
  readonly mode: typeof modes[number] | "byAddress"
  /** Those of a member for a replica, and those of a user for a process that only calls. */
  readonly own: Credentials.Files
  /** Only a replica has it. */
  readonly forClients?: ClientPort | undefined
}

export interface Tls {
  readonly sockets: SecureSockets.SecureSockets
  readonly protocol: string | undefined
  readonly needsCertificate: boolean
}

export interface Security {
  /** Undefined for plain connections. */
  readonly dialing: (runner: Address.Address) => Tls | undefined
  /** `offered` has the protocols of the caller's handshake, and is undefined without TLS. */
  readonly accepting: (listen: Address.Address, offered: ReadonlyArray<string> | undefined) => {
    readonly tls?: Tls | undefined
    readonly refusal?: string
  }
}

const protocols = { replica: "dkv-replica", caller: "dkv-caller" }

const sameForAll = "give all processes certificates, and the same DKV_ACTORS_TLS and DKV_INSECURE"

const refusals = {
  plainCaller: `the runner uses TLS, and the caller does not: ${sameForAll}`,
  plainRunner: `the caller uses TLS, and the runner does not: ${sameForAll}`,
  notOfCluster: "the runner accepts only the certificates of its cluster: " +
    "start the caller with DKVCTL_CERTS_DIR and DKV_ACTORS_TLS=require"
}

/** Why a runner must not listen there, unless its user has chosen `DKV_INSECURE`. */
export const refusalToListen = (
  listen: Address.Address,
  files: Client.TlsFiles | undefined,
  cluster: OfCluster | undefined
): string | undefined => {
  if (isLoopback(listen) || files !== undefined || modeAt(listen, cluster) === "require") return undefined
  const remedy = cluster === undefined
    ? "give it certificates, as docs/guides/applications/security.md shows"
    : "end the move to TLS with DKV_ACTORS_TLS=require"
  return `the runner would accept calls from other machines in plain text on ${Address.format(listen)}: ${remedy}. ` +
    "On a network that you trust, DKV_INSECURE=true allows it"
}

export const make = Effect.fnUntraced(function*(
  files: Client.TlsFiles | undefined,
  isRunner: boolean,
  cluster: OfCluster | undefined
): Effect.fn.Return<Security, ActorsError, Scope.Scope> {
  const use = isRunner ? "both" : "client"
  const separate = files && (yield* tlsOf(yield* complete(files), use, undefined))
  const own = cluster && (yield* tlsOf(cluster.own, use, isRunner ? protocols.replica : protocols.caller))
  const forClients = cluster?.forClients && (yield* tlsOf(cluster.forClients, "server", protocols.caller))
  return {
    dialing: (runner) => (modeAt(runner, cluster) ?? "accept") === "accept" ? separate : own,
    accepting: (listen, offered) => {
      const tls = [own, forClients].find((each) => each?.protocol !== undefined && offered?.includes(each.protocol))
      if (tls !== undefined) return { tls }
      if (modeAt(listen, cluster) === "require") return { refusal: refusals.notOfCluster }
      if ((offered === undefined) === (separate === undefined)) return { tls: separate }
      return { refusal: offered === undefined ? refusals.plainCaller : refusals.plainRunner }
    }
  }
})

const isLoopback = (address: Address.Address): boolean => Address.isLoopback(Address.format(address))

const modeAt = (runner: Address.Address, cluster: OfCluster | undefined): typeof modes[number] | undefined =>
  cluster?.mode !== "byAddress" ? cluster?.mode : isLoopback(runner) ? "accept" : "require"

const complete = (files: Client.TlsFiles): Effect.Effect<Credentials.Files, ActorsError> => {
  const missing = (["caFile", "certFile", "keyFile"] as const).filter((name) => files[name] === undefined)
  return missing.length === 0 ? Effect.succeed({ ...files, trustedCaFile: files.caFile }) : Effect.fail(
    new ActorsError({
      message: `tls has no ${missing.join(" and no ")}: the processes check each other, so each needs ` +
        "caFile, certFile and keyFile (DKV_ACTORS_CA_FILE, DKV_ACTORS_CERT_FILE and DKV_ACTORS_KEY_FILE)"
    })
  )
}

const tlsOf = Effect.fnUntraced(function*(
  files: Partial<ClientPort>,
  use: Certificate.Use,
  protocol: string | undefined
): Effect.fn.Return<Tls, ActorsError, Scope.Scope> {
  const credentials = yield* Credentials.make(files, use).pipe(
    Effect.provide(NodeFileSystem.layer),
    Effect.mapError((cause) => new ActorsError({ message: cause.message, cause }))
  )
  const asksForCertificate = files.trustedCaFile !== undefined
  const sockets = yield* SecureSockets.make(credentials, { asksForCertificate })
  return { sockets, protocol, needsCertificate: asksForCertificate && files.clientCert !== "optional" }
})
