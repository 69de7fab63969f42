/**
 * The certificates of the cluster also secure the calls to runners. By default they do so outside loopback. `DKV_ACTORS_TLS` names a
 * step of a move to them, and with `DKV_INSECURE` the default is the first step.
 */
import type { Client } from "@dkv/client"
import { ClientConfig } from "@dkv/client/internal"
import type { Credentials } from "@dkv/tls"
import { type Config, Effect } from "effect"
import { ActorsError } from "@dkv/shards/base/errors/ActorsError"
import * as Security from "@dkv/shards/network/Security"
import * as Options from "../Options.ts"

export const variable = "DKV_ACTORS_TLS"

export interface OfMember {
  readonly peerTls?: Credentials.Files | undefined
  readonly clientTls?: Security.ClientPort | undefined
}

type Read<A> = Effect.Effect<A | undefined, ActorsError | Config.ConfigError>

const wrong = (message: string): ActorsError => new ActorsError({ message })

const givenMode: Read<Security.OfCluster["mode"]> = Effect.gen(function*() {
  const text = yield* Options.variable(variable)
  const mode = Security.modes.find((each) => each === text?.toLowerCase())
  if (text === undefined || mode !== undefined) return mode
  return yield* wrong(`${variable} "${text}" is not known: write require, or accept or dial during a move to TLS`)
})

/** The option `tls` takes the place of these certificates. */
const byDefault = (
  { tls }: Options.CallerOptions,
  files: Omit<Security.OfCluster, "mode"> | undefined
): Read<Security.OfCluster> =>
  tls !== undefined || files === undefined
    ? Effect.undefined
    : Effect.map(Options.isInsecure, (isInsecure) => ({ ...files, mode: isInsecure ? "accept" : "byAddress" }))

export const ofReplica = (options: Options.CallerOptions, { clientTls, peerTls }: OfMember): Read<Security.OfCluster> =>
  Effect.gen(function*() {
    const mode = yield* givenMode
    if (mode === undefined) return yield* byDefault(options, peerTls && { own: peerTls, forClients: clientTls })
    if (peerTls !== undefined && clientTls !== undefined) return { mode, own: peerTls, forClients: clientTls }
    return yield* wrong(
      `${variable} needs a member with TLS for members and clients: set DKV_CERTS_DIR to its directory from dkvctl cert create`
    )
  })

export const withoutMember = (options: Options.CallerOptions, isRunner: boolean): Read<Security.OfCluster> =>
  Effect.gen(function*() {
    const mode = yield* givenMode
    if (isRunner) {
      return mode === undefined ? undefined : yield* wrong(
        `${variable} uses the certificates of a runner's own member, and this runner has none: ` +
          "set DKV_ACTORS_CA_FILE, DKV_ACTORS_CERT_FILE and DKV_ACTORS_KEY_FILE in its place"
      )
    }
    const own = filesOf((yield* ClientConfig.config).tls)
    if (mode === undefined) return yield* byDefault(options, own && { own })
    if (own !== undefined) return { mode, own }
    return yield* wrong(
      `${variable} needs the certificate of a user: set DKVCTL_CERTS_DIR to its directory from dkvctl cert user`
    )
  })

const filesOf = (tls: Client.Options["tls"]): Credentials.Files | undefined =>
  typeof tls === "object" ? { ...tls, trustedCaFile: tls.caFile } : undefined
