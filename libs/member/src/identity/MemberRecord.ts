/**
 * The data that a member must keep about itself: its id and its cluster. It is one file that is replaced as a whole. So
 * after a crash the member has either all changes of a step or none.
 */
import type { Configuration } from "@dkv/raft"
import { Context, Effect, Layer, Option, Schema } from "effect"

/**
 * The record cannot be used: it is damaged or has a newer format, or the disk failed. Stop the member; the message says
 * what to do.
 */
export class MemberRecordError extends Schema.TaggedError<MemberRecordError>()("MemberRecordError", {
  message: Schema.String,
  cause: Schema.optional(Schema.Defect())
}) {}

export interface Contact {
  readonly id: string
  readonly peerAddress: string
}

export interface Damage {
  readonly memberId: string
  /** What was found, and where. */
  readonly reason: string
}

/** Where the data of a member came from, if it was restored. See `RestoreDecision`. */
export interface Restored {
  /** The revision of the backup, and the start of a digest of its data. */
  readonly backup: string
  /**
   * - `unused`: the member has never run on this data.
   * - `dropping`: it moves this data away, to join a member with the same.
   * - `alone`: it has run on this data, without other members.
   * - `joined`: others have joined it, or it has dropped this data to join another.
   */
  readonly stage: "unused" | "dropping" | "alone" | "joined"
}

/** What `dkv restore` has read from a bucket, until the new cluster has taken that over. See `archive/Replay.ts`. */
export const Continued = Schema.Struct({
  cluster: Schema.String,
  history: Schema.String,
  folder: Schema.String,
  spans: Schema.Array(Schema.Struct({ from: Schema.Int, to: Schema.Int, index: Schema.Int })),
  index: Schema.Int,
  term: Schema.Int,
  /** The last record, if the restore was meant to have all. */
  end: Schema.optionalKey(Schema.Int)
})
export type Continued = typeof Continued.Type

export interface Record {
  /**
   * Created with the data directory, and again when damaged data is replaced: the member that starts then must not be
   * taken for the one that has voted before. A new member that claims a reserved place gets the id of that place.
   */
  readonly memberId: string
  /** The name under which the member was first started. */
  readonly name: string
  /** Whether the member was first started as a witness. */
  readonly witness: boolean
  /**
   * Set once, when the member founds a cluster or is added to one. Only a take-over after the loss of the quorum
   * changes it, or a restored member that joins another.
   */
  readonly clusterId: Option.Option<string>
  /** The first configuration of the cluster, on the members that were in it. */
  readonly founding: Option.Option<Configuration.Configuration>
  /**
   * Listed names that did not answer when the cluster was founded with `--force-new-cluster`. This member adds each of
   * them once, when it starts.
   */
  readonly pending: ReadonlyArray<string>
  /** The members of the cluster when this one was added. It contacts them until raft has sent it the configuration. */
  readonly contacts: ReadonlyArray<Contact>
  /** The log has been created. From then on, a missing log means that votes and entries were lost. */
  readonly hasLog: boolean
  /**
   * The data is damaged. The member asks for its place under the new id in `memberId`, which may be in the cluster
   * already. After that, its data goes to `damaged/`.
   */
  readonly rebuild: Option.Option<Damage>
  /** The id of the member whose data is in `damaged/`, and the reason. Only for people to read. */
  readonly damaged: Option.Option<Damage>
  /**
   * An operator has decided that this member continues alone, as the cluster with this id. Log and state still have to
   * be changed for that.
   */
  readonly takeOver: Option.Option<string>
  /**
   * Former ids of the cluster, from before it was taken over. Members that still have one of them are no longer part of
   * the cluster.
   */
  readonly formerClusters: ReadonlyArray<string>
  readonly restored?: Restored
  /** Why the member is fenced: it has writes that the majority has lost. A later start might not find that out again. */
  readonly diverged?: string
  /** The id of another cluster that has a member at this address. See `FormerCluster`. */
  readonly rivalCluster?: string
  /** The id of the cluster that has replaced that of this member. See `Successor`. */
  readonly successor?: string
  /** It is filling its state from a bucket, and has no cluster yet. See `backup/Continuation.ts`. */
  readonly isRestoring?: boolean
  readonly continues?: Continued
  /** The continuous backup has all that was written before this time. See `archive/Lag.ts`. */
  readonly backedUpAt?: number
  /** The last start had `disableAuth`. See `DisableAuth`. */
  readonly hasDisabledAuth?: boolean
}

/** The record of a new member. */
export const fresh = (memberId: string, name: string, witness: boolean): Record => ({
  memberId,
  name,
  witness,
  clusterId: Option.none(),
  founding: Option.none(),
  pending: [],
  contacts: [],
  hasLog: false,
  rebuild: Option.none(),
  damaged: Option.none(),
  takeOver: Option.none(),
  formerClusters: []
})

export class MemberRecord extends Context.Service<MemberRecord, {
  /** `None` in a new data directory. */
  readonly load: Effect.Effect<Option.Option<Record>, MemberRecordError>
  /** The record is durable on success. After a failure, either the old or the new record is there. */
  readonly save: (record: Record) => Effect.Effect<void, MemberRecordError>
}>()("@dkv/member/MemberRecord") {
  /** Keeps the record in memory, until the layer closes. */
  static readonly layerMemory: Layer.Layer<MemberRecord> = Layer.sync(MemberRecord, () => {
    let saved = Option.none<Record>()
    return MemberRecord.of({
      load: Effect.sync(() => saved),
      save: (record) => Effect.sync(() => void (saved = Option.some(record)))
    })
  })
}
