/**
 * Detects that this member was removed from its cluster, or that its data belongs to another cluster. In both cases
 * raft receives no messages.
 */
import { Periodic } from "@dkv/base"
import { Monotonic } from "@dkv/protocol"
import { Configuration, MemberStopped } from "@dkv/raft"
import type { RaftNode } from "@dkv/raft"
import * as Quorum from "@dkv/raft/core/Quorum"
import type { Control } from "@dkv/transport"
import { Effect, Option } from "effect"
import * as ControlMessage from "../control/ControlMessage.ts"
import * as Limits from "../Limits.ts"
import * as MemberId from "../identity/MemberId.ts"
import { contactsOf } from "../identity/MemberIdentity.ts"
import type { MemberIdentity } from "../identity/MemberIdentity.ts"
import * as Peers from "../control/Peers.ts"
import * as Rebuild from "./Rebuild.ts"

type Node = RaftNode.RaftNode["Service"]

/**
 * Fails once it is certain that this member was removed, or that its data belongs to another cluster than the members
 * around it. Raft receives nothing in either case, so the member asks the others while it has no leader.
 *
 * One answer of a leader is no proof. The leader may have been deposed without knowing it, and its configuration may be
 * from before this member was added. But a leader that gives the same answer twice in one term, more than two election
 * timeouts apart, had a quorum in between (check-quorum), so its first answer was valid. The other members are also
 * asked twice, because the first answers may come only from those that happen to be up.
 */
export const run = Effect.fnUntraced(function*(
  self: MemberIdentity,
  node: Node,
  electionTimeoutMillis: number
): Effect.fn.Return<never, MemberStopped, Control.Control> {
  let first: { readonly what: string; readonly at: number } | undefined
  while (true) {
    yield* Periodic.pause(Limits.removalCheckMillis)
    const status = yield* node.status
    if (status.removed || isNoted(self)) return yield* leave(self, removed(self))
    const isOutside = Configuration.find(status.configuration, node.id) === undefined
    if (Option.isSome(status.leader) && !isOutside) {
      first = undefined
      continue
    }
    const now = yield* Monotonic.now
    const denial = yield* findDenial(self, node, status)
    if (denial === undefined) first = undefined
    else if (first?.what !== denial.what) first = { what: denial.what, at: now }
    else if (now - first.at > 2 * electionTimeoutMillis) return yield* leave(self, denial.reason)
  }
})

/** Saves that the id of this member is gone, and the id under which it can return. */
export const note = Effect.fnUntraced(function*(self: MemberIdentity): Effect.fn.Return<void> {
  const rebuild = { memberId: yield* MemberId.make, reason: Rebuild.removal }
  const status = yield* self.node()?.status ?? Effect.undefined
  const known = status === undefined ? [] : contactsOf(status.configuration)
  yield* Effect.catch(
    self.update((record) => ({
      ...record,
      rebuild: Option.orElseSome(record.rebuild, () => rebuild),
      contacts: known.length > 0 ? known : record.contacts
    })),
    // Its next start finds it out again.
    ({ message }) => Effect.logWarning("the removal could not be noted:", message)
  )
})

/** Ends the incarnation of a removed member that is being added again. The process continues. */
export const returning: MemberStopped = new MemberStopped({ message: Rebuild.removal })

const isNoted = (self: MemberIdentity): boolean =>
  Option.exists(self.record().rebuild, ({ reason }) => reason === Rebuild.removal)

/** From its next start on, a removed member waits until it is added again. */
const leave = Effect.fnUntraced(function*(self: MemberIdentity, reason: MemberStopped) {
  if (isNoted(self)) return yield* returning
  if (reason.reason === "Removed") yield* note(self)
  return yield* reason
})

const removed = ({ options: { name, peerAddress }, record }: MemberIdentity): MemberStopped =>
  new MemberStopped({
    reason: "Removed",
    message: `${name} (member ${record().memberId}) was removed from the cluster and stays out. To add it again, ` +
      `start it as before, and run: dkvctl member-join ${name} ${peerAddress}`
  })

const droppedByTakeOver = (
  { options: { name, peerAddress }, record }: MemberIdentity,
  by: string,
  clusterId: string
): MemberStopped =>
  new MemberStopped({
    reason: "Removed",
    message:
      `${name} (member ${record().memberId}) was dropped: ${by} has taken its cluster over as ${clusterId}, after the loss of the quorum. ` +
      `To add it there, remove its data directory, start it again, and run: dkvctl member-join ${name} ${peerAddress}`
  })

const misplaced = ({ options: { name }, record }: MemberIdentity, clusterId: string): MemberStopped =>
  new MemberStopped({
    message:
      `${name} (member ${record().memberId}) has the data of cluster ${
        Option.getOrElse(record().clusterId, () => "")
      }, and all other members that it knows belong to cluster ` +
      `${clusterId}: start it with the data directory of that cluster, with an empty one, or with the addresses of its own cluster`
  })

interface Denial {
  /** The source and the content of the denial. Two equal ones in a row count. */
  readonly what: string
  readonly reason: MemberStopped
}

/**
 * Asks the other members, and returns their denial if there is one. If this member finds a quorum of its own cluster,
 * answers of other clusters do not count.
 */
const findDenial = Effect.fnUntraced(
  function*(self: MemberIdentity, node: Node, status: RaftNode.Status): Effect.fn.Return<
    Denial | undefined,
    never,
    Control.Control
  > {
    const { clusterId, memberId } = self.record()
    const request = { _tag: "Probe", version: ControlMessage.version, name: self.options.name, memberId } as const
    const addresses = new Set([
      ...self.addresses.correct(status.configuration).members.filter((member) => member.id !== node.id).map((member) =>
        member.peerAddress
      ),
      ...self.options.initialCluster.filter((listed) => listed.name !== self.options.name).map((listed) =>
        listed.peerAddress
      )
    ])
    const answers = yield* Effect.forEach(
      addresses,
      (address) => Effect.option(Peers.ask(address, request, Limits.probeTimeoutMillis)),
      { concurrency: "unbounded" }
    )
    const others = answers.flatMap((answer) =>
      Option.isSome(answer) && answer.value._tag === "Initialised" ? [answer.value] : []
    )
    for (const { clusterId: theirs, configuration, isLeader, memberId: leader, term } of others) {
      if (!isLeader || theirs !== Option.getOrUndefined(clusterId)) continue
      if (configuration.members.length > 0 && Configuration.find(configuration, memberId) === undefined) {
        return { what: `${leader} ${term}`, reason: removed(self) }
      }
    }
    const own = new Set(
      others.filter((other) => other.clusterId === Option.getOrUndefined(clusterId)).map((each) => each.memberId)
    )
    if (Option.isNone(clusterId) || Quorum.isQuorum(status.configuration, (id) => id === node.id || own.has(id))) {
      return undefined
    }
    const heir = others.find(({ formerClusters }) => formerClusters?.includes(clusterId.value) === true)
    if (heir !== undefined) return { what: heir.clusterId, reason: droppedByTakeOver(self, heir.name, heir.clusterId) }
    const [only, ...more] = new Set(others.map((other) => other.clusterId))
    const isElsewhere = others.length === answers.length && only !== undefined && only !== clusterId.value &&
      more.length === 0
    return isElsewhere ? { what: only, reason: misplaced(self, only) } : undefined
  }
)
