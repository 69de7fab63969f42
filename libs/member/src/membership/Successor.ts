/**
 * After `dkv recover`, a majority of the old members may return with their data, and elect a leader. A survivor that is still alone then
 * stops (`FormerCluster`). Once others have joined it, the old members stop instead, and keep their data.
 *
 * They do so only for a cluster that names theirs as its former one, and has them in its list. A copy that was recovered for another
 * purpose lists other members.
 */
import { Periodic } from "@dkv/base"
import { MemberStopped, type RaftNode } from "@dkv/raft"
import type { Control } from "@dkv/transport"
import { Effect, Option } from "effect"
import * as ControlMessage from "../control/ControlMessage.ts"
import * as Peers from "../control/Peers.ts"
import { listText, type MemberIdentity } from "../identity/MemberIdentity.ts"
import type { MemberRecordError } from "../identity/MemberRecord.ts"
import * as Limits from "../Limits.ts"

/** Fails if an earlier start has found the successor. */
export const check = (self: MemberIdentity): Effect.Effect<void, MemberStopped> =>
  Effect.suspend(() => {
    const { successor } = self.record()
    return successor === undefined ? Effect.void : Effect.fail(stopped(self, successor))
  })

/** Asks the members with which Raft has no contact. The first round comes at once, so it usually ends before an election. */
export const watch = Effect.fnUntraced(function*(
  self: MemberIdentity,
  node: RaftNode.RaftNode["Service"]
): Effect.fn.Return<never, MemberStopped | MemberRecordError, Control.Control> {
  while (true) {
    const successor = yield* find(self, yield* node.status)
    if (successor !== undefined) {
      yield* self.update((record) => ({ ...record, successor }))
      return yield* stopped(self, successor)
    }
    yield* Periodic.pause(Limits.removalCheckMillis)
  }
})

const find = Effect.fnUntraced(function*(self: MemberIdentity, { configuration, contacts = [] }: RaftNode.Status) {
  const silent = new Set(contacts.filter(({ silentMillis }) => silentMillis !== undefined).map(({ id }) => id))
  if (silent.size === 0) return undefined
  const { memberId } = self.record()
  const request = { _tag: "Probe", version: ControlMessage.version, name: self.options.name, memberId } as const
  const answers = yield* Effect.forEach(
    self.addresses.correct(configuration).members.filter(({ id }) => silent.has(id)),
    ({ peerAddress }) => Effect.option(Peers.ask(peerAddress, request, Limits.probeTimeoutMillis)),
    { concurrency: "unbounded" }
  )
  return answers.flatMap(Option.toArray).filter((one) => one._tag === "Initialised")
    .find((one) => succeeds(self, one))?.clusterId
})

const succeeds = ({ options, record }: MemberIdentity, other: ControlMessage.Initialised): boolean =>
  Option.exists(record().clusterId, (own) => other.formerClusters?.includes(own) === true) &&
  other.configuration.members.length > 1 &&
  other.initialCluster?.includes(listText([options])[0]!) === true

const stopped = ({ options: { name } }: MemberIdentity, successor: string): MemberStopped =>
  new MemberStopped({
    message:
      `the cluster of ${name} was replaced: it was recovered as ${successor}, and other members have joined that. ` +
      `To join it too, move the data directory of ${name} away, and start it again. To read this data, run dkv recover on a copy`
  })
