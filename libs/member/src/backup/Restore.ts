/**
 * Makes the first member of a new cluster from a backup. This member adds the other listed members, and they get the
 * data from it. If several were restored, `RestoreStart` chooses one.
 */
import { KvReader } from "@dkv/kv"
import { Offline, StateMachine } from "@dkv/raft"
import type { Configuration, LogStore, MembershipError } from "@dkv/raft"
import { Effect, Layer, Option, Schema } from "effect"
import { createHash } from "node:crypto"
import * as MemberId from "../identity/MemberId.ts"
import type { Options } from "../identity/MemberIdentity.ts"
import { fresh, MemberRecord } from "../identity/MemberRecord.ts"
import type { Continued, MemberRecordError, Record } from "../identity/MemberRecord.ts"
import type { Parts } from "../Parts.ts"
import * as RevisionSkip from "../repair/RevisionSkip.ts"
import * as RunnerLeases from "../repair/RunnerLeases.ts"

/** The backup cannot be restored here. The message says why, and what to do. */
export class RestoreError extends Schema.TaggedError<RestoreError>()("RestoreError", {
  message: Schema.String,
  cause: Schema.optional(Schema.Defect())
}) {}

export type Errors = MemberRecordError | LogStore.LogStoreError | StateMachine.StateMachineError | MembershipError

/** Fills the empty state of this member. */
export type Fill<A, E, R> = (
  member: Configuration.Member
) => Effect.Effect<A, E, R | StateMachine.StateMachine | KvReader>

/** Makes further commands for the filled state, such as those of `ApplicationHolds`. */
export type More = Effect.Effect<
  ReadonlyArray<Uint8Array>,
  StateMachine.StateMachineError,
  KvReader | StateMachine.StateMachine
>

export interface Filled {
  /** It tells this data from that of other backups. */
  readonly digest: string
  readonly continues?: Omit<Continued, "cluster">
}

/**
 * Writes the data of the new member, and returns the id of the new cluster. `read` passes the parts of the backup on, in
 * order.
 */
export const run = <E, R, E2, R2>(
  parts: Pick<Parts<E, R>, "log" | "state">,
  options: Options,
  read: (
    onPart: (part: Uint8Array) => Effect.Effect<void, StateMachine.StateMachineError>
  ) => Effect.Effect<unknown, E2, R2>,
  more?: More
): Effect.Effect<string, E | E2 | RestoreError | Errors, R | R2 | MemberRecord> =>
  makeMember<E, R, E2 | StateMachine.StateMachineError, R2>(parts, options, () =>
    Effect.scoped(Effect.gen(function*() {
      const writer = yield* (yield* StateMachine.StateMachine).install
      const hash = createHash("sha256")
      yield* read((part) => Effect.andThen(Effect.sync(() => hash.update(part)), writer.write(part)))
      yield* writer.commit
      return { digest: hash.digest("hex").slice(0, 16) }
    })), more)

/** The same for any source. The member has no record before everything else is complete. */
export const makeMember = Effect.fnUntraced(function*<E, R, E2, R2>(
  parts: Pick<Parts<E, R>, "log" | "state">,
  options: Options,
  fill: Fill<Filled, E2, R2>,
  more?: More
): Effect.fn.Return<string, E | E2 | RestoreError | Errors, R | R2 | MemberRecord> {
  const { initialCluster, name, witness = false } = options
  if (witness) {
    return yield* new RestoreError({ message: "a witness holds no data: restore the backup for another member" })
  }
  const records = yield* MemberRecord
  const found = yield* records.load
  if (Option.isSome(found)) {
    return yield* new RestoreError({
      message:
        `there is the data of member ${found.value.name} already: restore into another data directory, or remove this one`
    })
  }
  const memberId = yield* MemberId.make
  const clusterId = yield* MemberId.make
  const record = {
    ...fresh(memberId, name, false),
    clusterId: Option.some(clusterId),
    pending: initialCluster.map((listed) => listed.name).filter((other) => other !== name)
  }
  const { continues, digest, revision } = yield* writeData(parts, options, record, fill, more)
  yield* records.save({
    ...record,
    hasLog: true,
    restored: { backup: `revision ${revision}, digest ${digest}`, stage: "unused" },
    ...continues && { continues: { ...continues, cluster: clusterId } }
  })
  return clusterId
})

/** Writes the state and the log for this record, which has the id of the new cluster. */
export const writeData = <E, R, A, E2, R2>(
  parts: Pick<Parts<E, R>, "log" | "state">,
  { clientAddress, name, peerAddress }: Options,
  record: Record,
  fill: Fill<A, E2, R2>,
  more: More = Effect.succeed([])
): Effect.Effect<A & { readonly revision: number }, E | E2 | Errors, R | R2> =>
  Effect.gen(function*() {
    const id = record.memberId
    const member = { id, name, peerAddress, clientAddress, autoPromote: true, witness: false, priority: 0 }
    const filled = yield* fill(member)
    yield* Offline.adoptState(member)
    const commands = [
      yield* RevisionSkip.command(Option.getOrThrow(record.clusterId)),
      ...yield* RunnerLeases.revocations,
      ...yield* more
    ]
    yield* Offline.takeOverState(id, commands, RevisionSkip.level)
    return { ...filled, revision: yield* (yield* KvReader).revision }
  }).pipe(Effect.provide(Layer.fresh(Layer.merge(parts.log(record), parts.state))), Effect.scoped)
