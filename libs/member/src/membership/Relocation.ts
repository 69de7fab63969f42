/**
 * Handles a member that was started with its data on another peer address.
 *
 * The other members connect to its former address, so it receives nothing, and without a leader it cannot change the
 * configuration. It announces its address to the members that it can reach (`announcer`). They check that it answers
 * there (`accept`) and connect to it. Then the leader writes the new address into the configuration, where all later
 * starts find it.
 *
 * Members are recognized by their ids, so two can swap addresses. A member that also answers at its former address has
 * not moved: two processes then run on copies of one data directory, and the log reports that.
 */
import { Configuration } from "@dkv/raft"
import type { RaftNode } from "@dkv/raft"
import type { Control } from "@dkv/transport"
import { Effect, Option } from "effect"
import * as Bootstrap from "./Bootstrap.ts"
import * as ControlMessage from "../control/ControlMessage.ts"
import * as Limits from "../Limits.ts"
import { configurationEntry } from "../identity/MemberIdentity.ts"
import type { MemberIdentity } from "../identity/MemberIdentity.ts"
import * as DuplicateMember from "../identity/DuplicateMember.ts"
import * as Peers from "../control/Peers.ts"
import * as PeerSearch from "./PeerSearch.ts"
import * as Retry from "../control/Retry.ts"

type Node = RaftNode.RaftNode["Service"]

/**
 * Returns the address that this member was started with. Returns undefined if the initial cluster does not list the
 * member, because then the address may be a default.
 */
export const givenAddress = ({ options: { initialCluster, name, peerAddress } }: MemberIdentity): string | undefined =>
  initialCluster.some((listed) => listed.name === name) ? peerAddress : undefined

/** Sends the address of this member to the member at `address`. */
const sendAddress = (self: MemberIdentity, address: string) => {
  const { clusterId, memberId } = self.record()
  return Peers.ask(address, {
    _tag: "Join",
    version: ControlMessage.version,
    clusterId: Option.getOrElse(clusterId, () => ""),
    member: configurationEntry(self, memberId, true),
    forwarded: false
  }, Limits.joinTimeoutMillis)
}

/**
 * For a member without a leader: sends its address to the found members that have another one for it, and logs what
 * keeps it out of the cluster.
 */
export const announcer = Effect.fnUntraced(function*(self: MemberIdentity) {
  const report = yield* Bootstrap.makeReporter
  const { name } = self.options
  const refusals = new Map<string, string>()
  let unreachedRounds = 0
  return Effect.fnUntraced(function*(found: ReadonlyArray<PeerSearch.Found>): Effect.fn.Return<
    void,
    never,
    Control.Control
  > {
    const given = givenAddress(self)
    const expectedAt = ({ answer }: PeerSearch.Found) =>
      Configuration.find(answer.configuration, self.record().memberId)?.peerAddress
    if (given === undefined) return
    if (self.namesake.isOwner()) return yield* report(`${name} is at ${given} now: ${DuplicateMember.advice}`)
    const mistaken = found.filter((each) => ![undefined, given].includes(expectedAt(each)))
    yield* Effect.forEach(mistaken, (each) =>
      Effect.gen(function*() {
        const { address, answer } = each
        const refusal = refusals.get(address)
        yield* report(
          `${name} is at ${given} now, and ${answer.name} expects it at ${expectedAt(each)}: ${
            refusal === undefined ? "notifying it" : `it was notified, and refuses: ${refusal}`
          }`
        )
        const reply = yield* Effect.option(sendAddress(self, address))
        if (Option.isSome(reply)) yield* self.namesake.note(reply.value)
        if (Option.isSome(reply) && reply.value._tag === "Refused") refusals.set(address, reply.value.message)
        else refusals.delete(address)
      }), { concurrency: "unbounded", discard: true })
    const leader = found.find((each) => each.answer.isLeader && expectedAt(each) === given)
    unreachedRounds = leader === undefined ? 0 : unreachedRounds + 1
    if (leader !== undefined && unreachedRounds > Limits.unreachedRoundsMax) {
      yield* report(
        `${leader.answer.name} leads, but cannot connect to ${name} at ${given}: let the other members reach that address, or start ${name} with ` +
          "the right one in --initial-cluster"
      )
    }
  })
})

/**
 * Records that `member`, which is in the configuration, has moved to another address, if that is so. Returns a refusal
 * if it has not moved, or if this member cannot check it. A member of another cluster, or with another id, never counts
 * as `member`.
 */
export const accept = Effect.fnUntraced(function*(
  self: MemberIdentity,
  node: Node,
  member: Configuration.Member
): Effect.fn.Return<ControlMessage.Refused | undefined, never, Control.Control> {
  const { configuration, role } = yield* node.status
  const entry = Configuration.find(configuration, member.id)
  if (entry === undefined || entry.name !== member.name) return undefined
  const { clientAddress, id, name, peerAddress } = member
  const expected = self.addresses.addressOf(id) ?? entry.peerAddress
  if (expected !== peerAddress) {
    const isAt = (address: string) =>
      Effect.map(PeerSearch.find(self, [address]), (found) => found[0]?.answer.memberId === id)
    const [before, now] = yield* Effect.all([isAt(expected), isAt(peerAddress)], { concurrency: "unbounded" })
    if (before) {
      return ControlMessage.refused(
        "InUse",
        `${name} answers at ${expected}: if two processes run on copies of one data directory, stop one of them`
      )
    }
    if (!now) {
      return ControlMessage.refused(
        "NotReady",
        `${self.options.name} cannot reach ${name} at ${peerAddress}: check the address, the port and the firewall`
      )
    }
    if (self.addresses.find(id, [peerAddress])) {
      yield* Effect.logInfo(`${name} has moved from ${expected} to ${peerAddress}`)
    }
  }
  if (role === "Leader" && entry.peerAddress !== peerAddress) {
    yield* node.changeMembership({
      _tag: "Update",
      id,
      peerAddress,
      clientAddress: clientAddress === "" ? entry.clientAddress : clientAddress,
      // The member that had this address before no longer answers there.
      swap: true
    }).pipe(
      Effect.catch((error) =>
        Effect.logDebug(`the new address of ${name} is not in the configuration yet: ${error.message}`)
      )
    )
  }
  return undefined
})

/**
 * For a member with a leader, whose address the configuration has for another member. Returns undefined once that is
 * resolved, or else the refusal.
 */
const claim = Effect.fnUntraced(function*(
  self: MemberIdentity,
  node: Node
): Effect.fn.Return<ControlMessage.Refused | undefined, never, Control.Control> {
  const { leader } = yield* node.status
  if (Option.isNone(leader)) return undefined
  if (leader.value === node.id) return yield* accept(self, node, configurationEntry(self, node.id, true))
  const address = self.addresses.addressOf(leader.value)
  const reply = address === undefined
    ? undefined
    : Option.getOrUndefined(yield* Effect.option(sendAddress(self, address)))
  return reply?._tag === "Refused" ? reply : undefined
})

/**
 * Writes the addresses that this member was started with into the configuration, and ends when they are committed.
 * Addresses that were not given stay as they are. Logs the reason if this is not possible.
 */
export const announce = Effect.fnUntraced(function*(self: MemberIdentity, node: Node) {
  const { clientAddress, name } = self.options
  const report = yield* Bootstrap.makeReporter
  const peerAddress = givenAddress(self)
  let claims = 0
  // The end of the log when the addresses were first seen in the configuration. Until that entry is committed, a new
  // leader may undo them.
  let writtenAt: number | undefined
  yield* Retry.until(Effect.gen(function*() {
    const { commitIndex, configuration, lastIndex, leader } = yield* node.status
    const entry = Configuration.find(configuration, node.id)
    if (entry === undefined || Option.isNone(leader)) return false
    const wanted = {
      peerAddress: peerAddress ?? entry.peerAddress,
      clientAddress: clientAddress === "" ? entry.clientAddress : clientAddress
    }
    if (entry.peerAddress === wanted.peerAddress && entry.clientAddress === wanted.clientAddress) {
      writtenAt ??= lastIndex
      return commitIndex >= writtenAt
    }
    writtenAt = undefined
    return yield* node.changeMembership({ _tag: "Update", id: node.id, ...wanted }).pipe(
      Effect.as(true),
      Effect.catch(Effect.fnUntraced(function*(error) {
        const isClaim = error.reason === "Conflict" && entry.peerAddress !== wanted.peerAddress
        const refusal = isClaim ? yield* claim(self, node) : undefined
        if (isClaim && refusal === undefined && claims++ === 0) return false
        const message =
          `${name} cannot announce its addresses (peers ${wanted.peerAddress}, clients ${wanted.clientAddress}): ${
            refusal?.message ?? error.message
          }`
        // Other errors, such as another change in progress or a missing leader, pass by themselves.
        const isFinal = error.reason === "Conflict" || error.reason === "Invalid"
        yield* isFinal ? report(message) : Effect.logDebug(message)
        return false
      }))
    )
  }))
})
