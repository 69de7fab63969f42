/** Checks for an embedded member whose data belongs to a cluster already, so that it reports no join without one. */
import { MembershipError } from "@dkv/raft"
import type { Control } from "@dkv/transport"
import { Effect, Option } from "effect"
import type { Duration } from "effect"
import * as ControlMessage from "../control/ControlMessage.ts"
import type { Dkv } from "../Dkv.ts"
import * as Limits from "../Limits.ts"
import type { Record } from "../identity/MemberRecord.ts"
import * as Peers from "../control/Peers.ts"
import * as Rebuild from "../repair/Rebuild.ts"
import * as Retry from "../control/Retry.ts"

/**
 * Fails unless `peer` is in the cluster of this member. At a restart, the peer of an earlier join may be gone. So it
 * need not answer then, unless this member is alone and has never joined.
 */
export const checkPeer: (
  dkv: Dkv["Service"],
  record: Record,
  peer: string,
  occasion: "restart" | "join"
) => Effect.Effect<void, MembershipError, Control.Control> = Effect.fnUntraced(function*(dkv, record, peer, occasion) {
  const { clusterId, memberId, name, status } = dkv
  if (isRemoved(record)) return yield* removed(name)
  const { members } = (yield* status).configuration
  // A member that has just joined has no configuration yet.
  const known = members.length > 0 ? members : record.contacts
  if (known.some(({ peerAddress }) => peerAddress === peer)) return
  const probe = { _tag: "Probe", version: ControlMessage.version, name, memberId } as const
  const answer = yield* Effect.catch(Peers.ask(peer, probe, Limits.probeTimeoutMillis), Effect.succeed)
  const mayHaveJoined = members.length !== 1 || record.contacts.length > 0
  if (answer._tag === "Initialised" ? answer.clusterId === clusterId : occasion === "restart" && mayHaveJoined) return
  return yield* new MembershipError({
    reason: "Conflict",
    message: `${name} has not joined ${peer}, because it belongs to cluster ${clusterId}, which has no member there: ` +
      "to join another cluster, begin with an empty data directory; to stay in this one, give no address to join"
  })
})

/** If the member was removed, waits until it is added again. Fails after `duration`. */
export const awaitReturn = (
  { fenced, name }: Dkv["Service"],
  record: Record,
  duration: Duration.Input
): Effect.Effect<void, MembershipError> =>
  isRemoved(record)
    ? Effect.timeoutOrElse(Retry.until(Effect.map(fenced, Option.isNone)), { duration, orElse: () => removed(name) })
    : Effect.void

const isRemoved = ({ rebuild }: Record): boolean => Option.exists(rebuild, ({ reason }) => reason === Rebuild.removal)

const removed = (name: string): Effect.Effect<never, MembershipError> =>
  Effect.fail(new MembershipError({
    reason: "Conflict",
    message: `${name} has not joined, because it was removed from its cluster: ` +
      "start it again, and call joinMember on another member within joinTimeout"
  }))
