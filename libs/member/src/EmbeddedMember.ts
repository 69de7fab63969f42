/**
 * A durable member that has an address instead of a name and a list of founders. It founds a cluster of one, or joins
 * another member. `Cluster` and `DistKv` are built on it.
 */
import { Context, Effect, Layer, Option } from "effect"
import type { Duration, Scope } from "effect"
import * as Dkv from "./Dkv.ts"
import * as Limits from "./Limits.ts"
import * as MemberId from "./MemberId.ts"
import type { MemberOptions } from "./MemberOptions.ts"
import { MemberRecord } from "./MemberRecord.ts"
import * as NodeBackups from "./NodeBackups.ts"
import type { NodePartsError } from "./NodeParts.ts"
import type { Parts } from "./Parts.ts"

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
}

/** Locks the data directory and opens the peer port, until the scope closes. */
export const open = Effect.fnUntraced(function*(
  options: Tuning & { readonly dataDirectory: string; readonly peerAddress: string; readonly clientAddress: string },
  parts: Parts<NodePartsError, never>
): Effect.fn.Return<EmbeddedMember, StartError, Scope.Scope> {
  const records = yield* Layer.build(Layer.fresh(parts.record))
  const stored = yield* Context.get(records, MemberRecord).load
  const port = yield* Layer.build(Layer.fresh(parts.peerPort))
  const opened = { ...parts, record: Layer.succeedContext(records), peerPort: Layer.succeedContext(port) }
  return {
    hasCluster: Option.exists(stored, ({ clusterId }) => Option.isSome(clusterId)),
    start: (peer) => {
      const full = {
        ...options,
        // The first address stays the name when the member moves.
        name: Option.getOrUndefined(stored)?.name ?? options.peerAddress,
        join: peer === undefined ? undefined : [peer],
        joinTimeout: peer === undefined ? undefined : options.joinTimeout ?? Limits.embeddedJoinMillis,
        backupInterval: options.backupInterval ?? Limits.embeddedBackupMillis
      }
      const member = NodeBackups.around(Dkv.layer(full, opened), full)
      // Several members in one program must share no layer.
      return Layer.build(Layer.fresh(Layer.provide(member, MemberId.layerSecure)))
    }
  }
})
