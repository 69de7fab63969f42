/**
 * The options of a member, as a program gives them (`MemberOptions`) and with all defaults filled in (`FullOptions`).
 */
import { Duration, Result } from "effect"
import * as MemberConfig from "./MemberConfig.ts"
import type * as MemberIdentity from "../identity/MemberIdentity.ts"
import { MemberRecordError } from "../identity/MemberRecord.ts"
import * as OriginSettings from "./OriginSettings.ts"
import { version } from "../Version.ts"

/** A name is enough for a cluster of one. */
export interface MemberOptions {
  /** Unique in the cluster, and the same for the life of the data. */
  readonly name: string
  /** Version of the program, which `status` and `/version` report. Default: the version of this library. */
  readonly version?: string | undefined
  /**
   * All founding members, in the same order on each of them. The first one founds the cluster once the others answer.
   * Default: this member alone.
   */
  readonly initialCluster?: ReadonlyArray<MemberIdentity.Listed> | undefined
  /**
   * With `new`, the member takes part in the founding. With `existing`, it waits until `joinMember` adds it, and never
   * founds a cluster. Default `new`.
   */
  readonly initialClusterState?: "new" | "existing" | undefined
  /** Peer addresses of members of a running cluster, `host:port`. A new member asks them to be let in. Default: none. */
  readonly join?: ReadonlyArray<string> | undefined
  /** The start fails with `MembershipError` if the member is in no cluster after this time. Default: no limit. */
  readonly joinTimeout?: Duration.Input | undefined
  /**
   * The address at which the other members reach this one, `host:port`. Default: its own entry in `initialCluster`, or
   * `localhost:2380` for a cluster of one.
   */
  readonly peerAddress?: string | undefined
  /**
   * The address at which clients reach this member, `host:port`. Other members pass it on to clients. May be empty.
   * Default `localhost:3000` for a cluster of one, else empty.
   */
  readonly clientAddress?: string | undefined
  /**
   * The first listed member founds the cluster with those that answer within 10 seconds. It adds the others when they
   * start. Default false.
   */
  readonly forceNewCluster?: boolean | undefined
  /**
   * The cluster stays at its present level while one member has this, so an older program can still open the data.
   * A new cluster gets the level of the last release. Default false.
   */
  readonly keepLevel?: boolean | undefined
  /**
   * Others may have joined an earlier cluster at this address. With this, a member that founds a cluster alone first listens for them
   * for 1.5 s. Default: true with `initialCluster`.
   */
  readonly listensFirst?: boolean | undefined
  /** Turns authorization off for the whole cluster, once this member runs. Default false. */
  readonly disableAuth?: boolean | undefined
  /** Web sites whose pages may call this member from a browser: `scheme://host[:port]`, or `*` for all. Default: none. */
  readonly allowOrigins?: ReadonlyArray<string> | undefined
  /** The member votes and holds no data, for the life of its data directory. Default false. */
  readonly witness?: boolean | undefined
  /** How long a member waits for its leader before it starts an election. The same on all members. Default 1 second. */
  readonly electionTimeout?: Duration.Input | undefined
  /** How often a leader sends heartbeats. Default 100 milliseconds. */
  readonly heartbeatInterval?: Duration.Input | undefined
  /** When the log has grown by this many bytes, the state is synced and old entries are removed. Default 64 MiB. */
  readonly logMaxBytes?: number | undefined
  /** Entries that stay in the log for members that are a little behind, within twice `logMaxBytes`. Default 10000. */
  readonly logRetainEntries?: number | undefined
}

/** The options with all defaults filled in. */
export interface FullOptions extends MemberIdentity.Options {
  readonly version: string
  readonly electionTimeoutMillis: number
  readonly heartbeatMillis: number
  /** As browsers send them: in lower case, and without a default port. `*` means all. */
  readonly allowOrigins?: ReadonlyArray<string> | undefined
  readonly disableAuth?: boolean | undefined
  readonly logMaxBytes?: number | undefined
  readonly logRetainEntries?: number | undefined
}

/** Whether the member founds a cluster of one. */
export const isAlone = ({ initialCluster, initialClusterState, join }: MemberOptions): boolean =>
  initialCluster === undefined && initialClusterState !== "existing" && join === undefined

const wrong = (message: string) => Result.fail(new MemberRecordError({ message }))

/** Fills in the defaults. Fails if an option without a default is missing. */
export const fill = (options: MemberOptions): Result.Result<FullOptions, MemberRecordError> => {
  const { initialCluster, join, name } = options
  const alone = isAlone(options)
  if ("electionTimeoutMillis" in options) return wrong("electionTimeoutMillis does not exist: write electionTimeout")
  if ("heartbeatMillis" in options) return wrong("heartbeatMillis does not exist: write heartbeatInterval")
  if (initialCluster === undefined && !alone && join === undefined) {
    return wrong(
      `initialClusterState is "existing", so ${name} needs initialCluster: list members of that cluster, and ${name}`
    )
  }
  const peerAddress = options.peerAddress ?? initialCluster?.find((listed) => listed.name === name)?.peerAddress ??
    (alone ? `localhost:${MemberConfig.defaultPeerPort}` : undefined)
  if (peerAddress === undefined) {
    return wrong(
      join === undefined
        ? `initialCluster does not list ${name}: add it, with the address at which the others reach it`
        : `peerAddress is missing: ${name} joins others, and they have to reach it`
    )
  }
  const origins = OriginSettings.normalise(options.allowOrigins ?? [], "allowOrigins")
  if (Result.isFailure(origins)) return wrong(origins.failure)
  const listed = initialCluster ?? [{ name, peerAddress }]
  const known = new Set(listed.map((each) => each.peerAddress))
  const asked = (join ?? []).filter((address) => !known.has(address))
  const { logMaxBytes, logRetainEntries } = options
  return Result.succeed({
    name,
    version: options.version ?? version,
    peerAddress,
    clientAddress: options.clientAddress ?? (alone ? `localhost:${MemberConfig.defaultClientPort}` : ""),
    // Their names do not matter.
    initialCluster: [...listed, ...asked.map((address) => ({ name: address, peerAddress: address }))],
    initialClusterState: join === undefined ? options.initialClusterState ?? "new" : "existing",
    joins: join !== undefined,
    forceNewCluster: options.forceNewCluster ?? false,
    witness: options.witness ?? false,
    keepLevel: options.keepLevel ?? false,
    disableAuth: options.disableAuth ?? false,
    ...origins.success.length > 0 && { allowOrigins: origins.success },
    electionTimeoutMillis: Duration.toMillis(options.electionTimeout ?? 1000),
    heartbeatMillis: Duration.toMillis(options.heartbeatInterval ?? 100),
    logMaxBytes,
    logRetainEntries
  })
}
