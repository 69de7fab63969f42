/** The service `Maintenance`, without `Downgrade`. */
import { Admin, BackupFile } from "@dkv/protocol"
import { SpaceLimit } from "@dkv/protocol/internal"
import { type AlarmRequest, AlarmRequest_AlarmAction, AlarmType, Maintenance } from "@dkv/protocol/internal/etcd"
import { Message, Status } from "@dkv/http2"
import { Effect, Option, Stream } from "effect"
import { createHash } from "node:crypto"
import type { Calls } from "../../backend/Backend.ts"
import * as EtcdVersion from "../../http/EtcdVersion.ts"
import { type Call, type Fault, type Fields, type Gateway, idOf, type Method, numberOf, run } from "../Gateway.ts"
import * as Errors from "../wire/Errors.ts"

const { alarm, defragment, hash, hashKV, moveLeader, snapshot, status } = Maintenance.method

export const methods = (gateway: Gateway): ReadonlyArray<Method> => [
  gateway.unary(status, (_, { maintenance }) => Effect.map(maintenance.status(), statusOf)),
  gateway.unary(alarm, (request, calls) => Effect.map(alarms(request, calls), (all) => ({ alarms: all.map(alarmOf) }))),
  gateway.unary(defragment, (_, { maintenance }) => Effect.as(maintenance.freeSpace(true), {})),
  gateway.unary(
    hash,
    (_, { maintenance }) =>
      Effect.map(maintenance.hash(Option.none()), (view) => ({ hash: shortHash(view), revision: view.revision }))
  ),
  gateway.unary(hashKV, ({ revision }, { maintenance }) =>
    Effect.map(
      maintenance.hash(
        revision > 0n ? Option.some(Math.min(Number(revision), Number.MAX_SAFE_INTEGER)) : Option.none()
      ),
      (view) => ({
        hash: shortHash(view),
        revision: view.revision,
        compactRevision: BigInt(view.compactedRevision || -1),
        hashRevision: BigInt(view.hashedRevision)
      })
    )),
  gateway.unary(
    moveLeader,
    Effect.fnUntraced(function*({ targetID }, { maintenance, members }) {
      if ((yield* maintenance.status()).role !== "Leader") return yield* Effect.fail(Errors.notLeader)
      const target = (yield* members.list(true)).members.find(({ id }) => id === idOf(targetID))
      if (target?.role !== "voter") return yield* Effect.fail(Errors.badTransferee)
      yield* members.transferLeader(Option.some(target.id))
      return {}
    })
  ),
  gateway.method(snapshot, (call, _, caller) => run(call, sendSnapshot(call, gateway.callsOf(call, caller))))
]

/** etcd's hashes have 32 bits. */
const shortHash = ({ hash }: Admin.HashView): number => Number.parseInt(hash.slice(0, 8), 16)

const statusOf = (view: Admin.StatusView): Fields<typeof status.output> => {
  const { alarms = [], spaceBytes = 0, spaceBytesMax = 0 } = view
  const isFull = SpaceLimit.isReached(spaceBytes, spaceBytesMax)
  const raised: ReadonlyArray<Admin.Alarm> = isFull ? [...alarms, { kind: "NoSpace", member: Admin.noMember }] : alarms
  return {
    version: EtcdVersion.server,
    storageVersion: EtcdVersion.cluster,
    // Tools take the difference of the two for free space, so it must not be negative.
    dbSize: BigInt(Math.max(spaceBytes, view.diskBytes ?? 0)),
    dbSizeInUse: BigInt(spaceBytes),
    dbSizeQuota: BigInt(spaceBytesMax),
    leader: numberOf(Option.getOrElse(view.leader, () => Admin.noMember)),
    raftIndex: BigInt(view.commitIndex),
    raftTerm: BigInt(view.term),
    raftAppliedIndex: BigInt(view.appliedIndex),
    isLearner: view.role === "Learner",
    downgradeInfo: {},
    errors: [
      ...Option.isNone(view.leader) ? [Errors.noLeader.message] : [],
      ...Option.toArray(view.fenced),
      ...raised.map(({ kind, member }) =>
        `${member === Admin.noMember ? "" : `memberID:${numberOf(member)} `}alarm:${kind.toUpperCase()} `
      )
    ]
  }
}

const alarmOf = ({ kind, member }: Admin.Alarm) => ({
  memberID: numberOf(member),
  alarm: kind === "NoSpace" ? AlarmType.NOSPACE : AlarmType.CORRUPT
})

const kinds = new Map<AlarmType, Admin.Alarm["kind"]>([[AlarmType.NOSPACE, "NoSpace"], [AlarmType.CORRUPT, "Corrupt"]])

/** Returns the alarms that the request has found, raised or disarmed. */
const alarms = Effect.fnUntraced(function*(
  { action, alarm, memberID }: AlarmRequest,
  { maintenance }: Calls
): Effect.fn.Return<ReadonlyArray<Admin.Alarm>, Fault> {
  const kind = kinds.get(alarm)
  if (action === AlarmRequest_AlarmAction.GET) {
    return (yield* maintenance.alarms()).filter((one) => alarm === AlarmType.NONE || one.kind === kind)
  }
  if (kind === undefined) return []
  const named = { kind, member: idOf(memberID) }
  if (action === AlarmRequest_AlarmAction.ACTIVATE) return yield* Effect.as(maintenance.raiseAlarm(named), [named])
  if (action === AlarmRequest_AlarmAction.DEACTIVATE) return (yield* maintenance.disarm(named)) ? [named] : []
  return yield* Effect.fail(Status.make("InvalidArgument", `${action} is no action: use GET, ACTIVATE or DEACTIVATE`))
})

/** Sends a backup with the end that etcd's clients check. Its size is not known in advance. */
const sendSnapshot = Effect.fnUntraced(function*(call: Call, { maintenance }: Calls) {
  const hash = createHash("sha256")
  let size = 0
  const send = (blob: Uint8Array) => call.send(Message.encode(snapshot.output, { blob, version: EtcdVersion.cluster }))
  const sendHashed = (blob: Uint8Array) => {
    hash.update(blob)
    size += blob.length
    return send(blob)
  }
  // etcd sends what the member has, also without a leader. Ask first, so that no acknowledged write is missing otherwise.
  const isStale = Option.isNone((yield* maintenance.status()).leader)
  yield* Stream.runForEach(maintenance.backup(isStale), sendHashed)
  yield* sendHashed(new Uint8Array(BackupFile.paddingAfter(size)))
  yield* send(hash.digest())
  call.finish()
})
