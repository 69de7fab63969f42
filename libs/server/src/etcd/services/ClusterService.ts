/**
 * The service `Cluster`. A member of dkv has one peer address, so the first of several URLs counts.
 *
 * A new member has no vote until it has caught up, so adding one never costs the quorum. Only a member that waits for
 * `MemberPromote` is shown as a learner.
 */
import type { Status } from "@dkv/http2"
import { Address, type Admin } from "@dkv/protocol"
import { Cluster } from "@dkv/protocol/internal/etcd"
import { Effect, Schedule } from "effect"
import type { Members } from "../../backend/admin/Members.ts"
import type { BackendError, Reason } from "../../BackendError.ts"
import * as Limits from "../../Limits.ts"
import { type Call, type Fault, type Gateway, idOf, type Method, numberOf } from "../Gateway.ts"
import * as Errors from "../wire/Errors.ts"

const { memberAdd, memberList, memberPromote, memberRemove, memberUpdate } = Cluster.method

export const methods = (gateway: Gateway): ReadonlyArray<Method> => {
  const { schemes } = gateway.backend.info

  const memberOf = ({ peer }: Call, member: Admin.MemberView) => ({
    ID: numberOf(member.id),
    name: member.name,
    peerURLs: urlsOf(schemes.peer, member.peerAddress),
    clientURLs: urlsOf(schemes.client ?? (peer.isSecure ? "https" : "http"), member.clientAddress),
    isLearner: isLearner(member)
  })

  /** The header of this service has no revision. */
  const listOf = (call: Call, { members }: Pick<Admin.MemberListView, "members">) => ({
    revision: 0,
    members: members.filter(({ role }) => role !== "witness").map((member) => memberOf(call, member))
      .sort((one, other) => one.ID < other.ID ? -1 : 1)
  })

  return [
    gateway.unary(memberList, ({ linearizable }, { members }, call) =>
      members.list(!linearizable).pipe(
        // Patroni asks for the members before it logs in.
        Effect.catchIf(({ reason }) => reason === "Unauthenticated", () => members.endpoints()),
        // A member that waits or has just joined has no list yet. A client would replace its endpoints by an empty one.
        Effect.filterOrFail((list) => list.members.length > 0, () => Errors.noLeader),
        Effect.map((list) => listOf(call, list))
      )),
    gateway.unary(
      memberAdd,
      Effect.fnUntraced(function*({ isLearner: learnerOnly, peerURLs }, { members }, call) {
        const peerAddress = yield* addressOf(peerURLs)
        const before = (yield* members.list(false)).members
        // kubeadm adds a learner again after a failure, and expects this error before the one about learners.
        if (before.some((member) => member.peerAddress === peerAddress)) return yield* Effect.fail(Errors.urlsExist)
        if (learnerOnly && before.filter(isLearner).length >= Limits.etcdLearnersMax) {
          return yield* Effect.fail(Errors.tooManyLearners)
        }
        const added = yield* change(members.reserve({ peerAddress, learnerOnly }))
        const others = (yield* members.list(true)).members.filter(({ id }) => id !== added.id)
        return { ...listOf(call, { members: [...others, added] }), member: memberOf(call, added) }
      })
    ),
    gateway.unary(
      memberRemove,
      Effect.fnUntraced(function*({ ID }, { members }, call) {
        const { id } = yield* find(members, ID)
        return listOf(call, yield* change(members.leave(id, false)))
      })
    ),
    gateway.unary(
      memberUpdate,
      Effect.fnUntraced(function*({ ID, peerURLs }, { members }, call) {
        const peerAddress = yield* addressOf(peerURLs)
        const { id } = yield* find(members, ID)
        return listOf(call, yield* change(members.update(id, { peerAddress })))
      })
    ),
    gateway.unary(
      memberPromote,
      Effect.fnUntraced(function*({ ID }, { members }, call) {
        const member = yield* find(members, ID)
        if (!isLearner(member)) return yield* Effect.fail(Errors.notLearner)
        return listOf(call, yield* change(members.promote(member.id, false), { NotReady: Errors.learnerNotReady }))
      })
    )
  ]
}

const isLearner = ({ autoPromote, role }: Admin.MemberView): boolean => role === "learner" && !autoPromote

/** The address of a socket file is a URL already. */
const urlsOf = (scheme: string, address: string): Array<string> =>
  address === "" ? [] : [Address.isPath(address) ? address : `${scheme}://${address}`]

/** Each URL needs a scheme, a host and a port, and has no path. */
const addressOf = (urls: ReadonlyArray<string>): Effect.Effect<string, Status.Status> => {
  const all = urls.map((url) =>
    Address.parse(/^(?:(?:https?|ssh):\/\/|(?=unix:\/))([^@?#]+)$/.exec(url.trim())?.[1] ?? "")
  )
  const [first] = all
  return first === undefined || all.some((address) => address === undefined || address.host === "")
    ? Effect.fail(Errors.badUrls)
    : Effect.succeed(Address.format(first))
}

/** `Members` would also take the id as a name. Witnesses are not members for this API. */
const find = (members: Members, number: bigint): Effect.Effect<Admin.MemberView, Fault> =>
  Effect.flatMap(members.list(false), (list) => {
    const member = list.members.find(({ id, role }) => id === idOf(number) && role !== "witness")
    return member === undefined ? Effect.fail(Errors.memberNotFound) : Effect.succeed(member)
  })

type Refusals = { readonly [Known in Reason]?: Status.Status }

const refusals: Refusals = {
  NotFound: Errors.memberNotFound,
  Conflict: Errors.urlsExist,
  LastVoter: Errors.tooFewStarted,
  NoQuorum: Errors.unhealthy,
  Pending: Errors.unhealthy,
  NotReady: Errors.unhealthy
}

/** The leader makes changes of its own, as when it promotes a new member. Clients of etcd do not expect them. */
const change = <A>(attempt: Effect.Effect<A, BackendError>, more: Refusals = {}): Effect.Effect<A, Fault> =>
  attempt.pipe(
    Effect.retry({
      while: ({ reason }) => reason === "Pending" || reason === "NotReady",
      schedule: Schedule.spaced(Limits.etcdChangeRetryMillis),
      times: Limits.etcdChangeRetriesMax
    }),
    Effect.mapError((error) => more[error.reason] ?? refusals[error.reason] ?? error)
  )
