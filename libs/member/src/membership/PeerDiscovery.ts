/**
 * Finds the other members while there is no leader, or none that this member can reach.
 *
 * A member that was just added has an empty log, and one that was down has an old log. Neither knows the members that
 * were added since. If one of these leads, raft's transport would refuse its connection. Members may also have been
 * started on other addresses. So a member without a leader contacts every address that it knows, including those in its
 * initial cluster. It asks which member answers there and which members are in the cluster, and announces its own
 * address.
 *
 * Source: dissertation §4.1: a message is not refused because its sender is not in the configuration.
 */
import { Periodic } from "@dkv/base"
import { Configuration, Transport } from "@dkv/raft"
import type { MemberId, RaftNode } from "@dkv/raft"
import type { Control } from "@dkv/transport"
import { Effect, Layer, Option, Semaphore } from "effect"
import { newest } from "./Decision.ts"
import * as Limits from "../Limits.ts"
import { contactsOf } from "../identity/MemberIdentity.ts"
import type { MemberIdentity } from "../identity/MemberIdentity.ts"
import * as MemberNames from "../control/MemberNames.ts"
import * as PeerSearch from "./PeerSearch.ts"
import * as Relocation from "./Relocation.ts"

/** A transport that also connects to members that are not in the configuration yet, or that have moved. */
export const layer = (
  self: MemberIdentity
): Layer.Layer<Transport.Transport, never, Transport.Transport | Control.Control> =>
  Layer.effect(
    Transport.Transport,
    Effect.gen(function*() {
      const transport = yield* Transport.Transport
      const oneAtATime = yield* Semaphore.make(1)
      const { addresses } = self
      const { contacts, memberId } = self.record()
      // At this member's own address, the others have listed its former id, if it has lost its data.
      addresses.name(contacts.filter(({ peerAddress }) => peerAddress !== self.options.peerAddress))
      const names = yield* MemberNames.Current
      names.note([{ id: memberId, name: self.options.name }])
      let leaving: ReadonlySet<MemberId> = new Set()
      // Before it has the configuration, this member recognises its former id by the name.
      const marked = (peer: Transport.Peer): Transport.Peer => ({
        ...peer,
        isLeaving: leaving.has(peer.id) || names.nameOf(peer.id) === self.options.name
      })
      const apply = oneAtATime.withPermit(
        Effect.suspend(() => transport.setPeers(addresses.peers(memberId).map(marked)))
      )
      const announce = yield* Relocation.announcer(self)
      const connected = new Set<MemberId>()

      const look = Effect.gen(function*() {
        const status = yield* self.node()?.status ?? Effect.undefined
        const leader = status === undefined ? undefined : Option.getOrUndefined(status.leader)
        // A leader that has moved can reach a member that still has its former address. That member then follows, but none
        // of its answers arrives, and so it never gets the entry with the new address.
        if (leader === memberId || (leader !== undefined && connected.has(leader))) {
          if ((leader === memberId || addresses.isConfigured(leader)) && addresses.name([])) yield* apply
          return
        }
        // A copy of this member's own data may answer at its former address.
        const found = (yield* PeerSearch.find(self, candidates(self, status)))
          .filter(({ answer }) => answer.memberId !== memberId)
        if (found.length === 0) return
        const { configuration } = newest(found.map(({ answer }) => answer))
        if (configuration.members.length > 0) addresses.name(contactsOf(configuration))
        for (const { answer } of found) {
          const at = found.filter((other) => other.answer.memberId === answer.memberId).map(({ address }) => address)
          const expected = addresses.addressOf(answer.memberId)
          if (addresses.find(answer.memberId, at)) {
            yield* Effect.logInfo(`${answer.name} has moved from ${expected} to ${at[0]}`)
          }
        }
        yield* apply
        if (leader === undefined) yield* announce(found)
      })
      yield* Effect.forkScoped(Effect.forever(Effect.andThen(Periodic.pause(Limits.contactsMillis), look)))
      yield* Effect.forkScoped(Effect.forever(Effect.andThen(addresses.changed.wait, apply)))

      return Transport.Transport.of({
        ...transport,
        serve: (handlers) =>
          transport.serve({
            ...handlers,
            onUp: (peer) => {
              connected.add(peer)
              handlers.onUp(peer)
            },
            onDown: (peer) => {
              connected.delete(peer)
              handlers.onDown(peer)
            }
          }),
        setPeers: (peers) =>
          Effect.suspend(() => {
            addresses.configure(peers)
            names.note(peers)
            leaving = new Set(peers.filter(({ isLeaving }) => isLeaving).map(({ id }) => id))
            return apply
          })
      })
    })
  )

/** All addresses at which a member may answer. One member may answer at several. */
const candidates = (self: MemberIdentity, status: RaftNode.Status | undefined): ReadonlySet<string> => {
  const { initialCluster, peerAddress } = self.options
  const { members } = status?.configuration ?? Configuration.empty
  const all = new Set([
    ...members.map((member) => member.peerAddress),
    ...self.addresses.all(),
    ...initialCluster.map((listed) => listed.peerAddress)
  ])
  all.delete(peerAddress)
  return all
}
