/**
 * A durable member that has an address instead of a name and a list of founders. It founds a cluster of one, or joins
 * another member. `Cluster` and `DistKv` are built on it.
 */
import { Control } from "@dkv/transport"
import { Context, Duration, Effect, Layer, Option } from "effect"
import type { Scope } from "effect"
import * as Dkv from "../Dkv.ts"
import * as JoinCheck from "./JoinCheck.ts"
import * as Limits from "../Limits.ts"
import * as MemberId from "../identity/MemberId.ts"
import type { MemberOptions } from "../config/MemberOptions.ts"
import { MemberRecord } from "../identity/MemberRecord.ts"
import * as NodeBackups from "../node/NodeBackups.ts"
import type { NodePartsError } from "../node/NodeParts.ts"
import type { Parts } from "../Parts.ts"

export type StartError = Dkv.DkvError | NodePartsError

export interface Tuning
  extends Pick<MemberOptions, "electionTimeout" | "heartbeatInterval" | "logMaxBytes" | "logRetainEntries">
{
  /** How long a new member tries to join. Default 30 seconds. */
  readonly joinTimeout?: Duration.Input | undefined
  /** How often the member saves its state. It keeps the last five copies. Default 1 hour; 0 means never. */
  readonly backupInterval?: Duration.Input | undefined
  /** Default: `backups` in the data directory. */
  readonly backupDirectory?: string | undefined
}

export interface EmbeddedMember {
  /** Whether the data belonged to a cluster when it was opened. */
  readonly hasCluster: boolean
  /**
   * Runs the member until the scope closes. Without a cluster, it joins `peer`, or founds one if there is no `peer`.
   * After a failure, close the scope; then it can be called again.
   */
  readonly start: (peer: string | undefined) => Effect.Effect<Context.Context<Dkv.Services>, StartError, Scope.Scope>
  /** Fails unless the running member is in one cluster with `peer`. */
  readonly checkJoined: (dkv: Dkv.Dkv["Service"], peer: string) => Effect.Effect<void, StartError>
}

/** Locks the data directory and opens the peer port, until the scope closes. */
export const open = Effect.fnUntraced(function*(
  options: Tuning & { readonly dataDirectory: string; readonly peerAddress: string; readonly clientAddress: string },
  parts: Parts<NodePartsError, never>
): Effect.fn.Return<EmbeddedMember, StartError, Scope.Scope> {
  const records = yield* Layer.build(Layer.fresh(parts.record))
  const { load } = Context.get(records, MemberRecord)
  const stored = yield* load
  const port = yield* Layer.build(Layer.fresh(parts.peerPort))
  const opened = { ...parts, record: Layer.succeedContext(records), peerPort: Layer.succeedContext(port) }
  const hasCluster = Option.exists(stored, ({ clusterId }) => Option.isSome(clusterId))
  const joinTimeout = options.joinTimeout ?? Limits.embeddedJoinMillis
  // A founder that its former cluster dials would wait for ever, and may have no log.
  const foundingTimeout = Duration.max(
    Duration.fromInputUnsafe(joinTimeout),
    Duration.millis(Limits.embeddedFoundMillisMin)
  )
  const checkPeer = (dkv: Dkv.Dkv["Service"], peer: string, occasion: "restart" | "join") =>
    Effect.provide(
      // A running member has a record.
      Effect.flatMap(load, (record) => JoinCheck.checkPeer(dkv, Option.getOrThrow(record), peer, occasion)),
      Layer.fresh(Layer.provide(Control.Control.layer, opened.peerPort))
    )
  return {
    hasCluster,
    checkJoined: (dkv, peer) => checkPeer(dkv, peer, "join"),
    start: Effect.fnUntraced(function*(peer) {
      const full = {
        ...options,
        // The first address stays the name when the member moves.
        name: Option.getOrUndefined(stored)?.name ?? options.peerAddress,
        join: peer === undefined ? undefined : [peer],
        listensFirst: true,
        joinTimeout: peer === undefined ? foundingTimeout : joinTimeout,
        backupInterval: options.backupInterval ?? Limits.embeddedBackupMillis
      }
      const member = NodeBackups.around(Dkv.layer(full, opened), full)
      // Several members in one program must share no layer.
      const services = yield* Layer.build(Layer.fresh(Layer.provide(member, MemberId.layerSecure)))
      const dkv = Context.get(services, Dkv.Dkv)
      if (Option.isSome(stored)) yield* JoinCheck.awaitReturn(dkv, stored.value, joinTimeout)
      if (hasCluster && peer !== undefined) yield* checkPeer(dkv, peer, "restart")
      return services
    })
  }
})
