/**
 * The admin calls. They read the configuration and the state of raft, or ask raft for a change. Raft forwards changes
 * to the leader.
 */
import { Kv } from "@dkv/kv"
import type { LeaseView } from "@dkv/kv"
import { Admin, Limits as WireLimits, Monotonic } from "@dkv/protocol"
import { Configuration, RaftError, RaftNode } from "@dkv/raft"
import type { MemberId, MembershipError } from "@dkv/raft"
import { Effect, Option, Stream } from "effect"
import * as AccessCalls from "./AccessCalls.ts"
import { Admission } from "./Admission.ts"
import * as BackupStream from "./BackupStream.ts"
import * as Limits from "../Limits.ts"
import { Gateways } from "../Gateways.ts"
import { MemberInfo } from "./MemberInfo.ts"
import { raftRefused, refuse } from "./AdminRefusal.ts"
import { RpcCallers } from "../native/RpcCallers.ts"

type Node = RaftNode.RaftNode["Service"]

/** The handlers. Each checks the rights of its caller. */
export const make = Effect.gen(function*() {
  const node = yield* RaftNode.RaftNode
  const info = yield* MemberInfo
  const admission = yield* Admission
  const kv = yield* Effect.serviceOption(Kv.Kv)
  const list = Effect.map(node.status, listOf)
  const sendBackup = BackupStream.sender()
  const callers = yield* RpcCallers
  const accounts = Option.getOrUndefined(kv)?.accounts
  const access = AccessCalls.make({ accounts, node, callers, logins: (yield* Gateways).logins })
  return AccessCalls.guard(
    accounts,
    callers,
    Admin.group.of({
      ...access.handlers,
      MemberList: ({ stale, timeoutMillis }) => stale ? list : Effect.andThen(confirm(node, timeoutMillis), list),
      MemberJoin: Effect.fnUntraced(function*(asked) {
        const { clientAddress, id, learnerOnly, name, peerAddress, timeoutMillis } = asked
        yield* checkText({ name, peerAddress, clientAddress })
        const deadline = yield* confirm(node, timeoutMillis)
        const present = (yield* node.status).configuration.members.find((each) =>
          each.name === name && each.peerAddress === peerAddress
        )
        if (present !== undefined) {
          const view = viewOf(yield* node.status, present)
          const contradiction = contradictionOf(asked, view)
          return contradiction === undefined
            ? view
            : yield* refuse("Conflict", `${name} is in already, ${contradiction}`)
        }
        const candidate = Option.isSome(id)
          ? { id: yield* checkId(id.value), clientAddress, witness: asked.witness }
          : yield* admission.identify(name, peerAddress)
        if (asked.witness && !candidate.witness) {
          return yield* refuse(
            "Conflict",
            `${name} was not started as a witness: start it with --witness, or join it without`
          )
        }
        const member: Configuration.Member = {
          id: candidate.id,
          name,
          peerAddress,
          clientAddress: clientAddress === "" ? candidate.clientAddress : clientAddress,
          autoPromote: !learnerOnly,
          witness: candidate.witness,
          priority: 0
        }
        const configuration = yield* change(node, { _tag: "Join", member, replaces: Option.none() }, deadline)
        yield* admission.admitted(member, configuration)
        return viewOf(yield* node.status, member)
      }),
      MemberLeave: Effect.fnUntraced(function*({ force, member, timeoutMillis }) {
        const deadline = yield* confirm(node, timeoutMillis)
        const { id } = yield* findOnly(node, member)
        yield* change(node, { _tag: "Leave", id, force }, deadline)
        // this member may be the one that left, and then it cannot confirm a read
        const { isJoint, leader, members } = yield* list
        return new Admin.MemberListView({ isJoint, leader, members: members.filter((member) => member.id !== id) })
      }),
      MemberPromote: Effect.fnUntraced(function*({ force, member, timeoutMillis }) {
        const deadline = yield* confirm(node, timeoutMillis)
        const { id } = yield* findStaying(node, member)
        yield* change(node, { _tag: "Promote", id, force }, deadline)
        yield* catchUp(node, deadline)
        return yield* list
      }),
      MemberUpdate: Effect.fnUntraced(function*({ changes, member, timeoutMillis }) {
        const deadline = yield* confirm(node, timeoutMillis)
        const { clientAddress, id, name, peerAddress, witness } = yield* findStaying(node, member)
        if (witness && changes.priority !== undefined) {
          return yield* refuse("NotVoter", `${name} is a witness: it never leads, whatever its priority`)
        }
        yield* change(node, { _tag: "Update", id, peerAddress, clientAddress, ...changes }, deadline)
        yield* catchUp(node, deadline)
        return yield* list
      }),
      LeaderTransfer: Effect.fnUntraced(function*({ timeoutMillis, to }) {
        const deadline = yield* confirm(node, timeoutMillis)
        const target = Option.isSome(to) ? Option.some(yield* find(node, to.value)) : Option.none<MemberId>()
        const leader = yield* Effect.mapError(
          within(deadline, (timeoutMillis) => node.transferLeadership(target, { timeoutMillis })),
          refusedBy
        )
        const status = yield* node.status
        const member = Configuration.find(status.configuration, leader)
        if (member === undefined) return yield* refuse("Unknown", `member ${leader} leads, but is not in the list`)
        return viewOf({ ...status, leader: Option.some(leader) }, member)
      }),
      ClusterSettings: Effect.fnUntraced(function*({ changes, timeoutMillis }) {
        const deadline = yield* confirm(node, timeoutMillis)
        const { historyMillis, historyRevisions, spaceBytesMax, ...others } = changes
        const parts: Array<Part> = []
        if (Object.keys(others).length > 0) {
          const configured = change(node, { _tag: "Configure", settings: others }, deadline)
          parts.push(["the settings of members", Effect.andThen(configured, catchUp(node, deadline))])
        }
        if (historyMillis !== undefined || historyRevisions !== undefined) {
          parts.push(["the limits of history", keepHistory(kv, { historyMillis, historyRevisions }, deadline)])
        }
        if (spaceBytesMax !== undefined) parts.push(["the limit of space", limitSpace(kv, spaceBytesMax, deadline)])
        yield* inTurn(parts)
        const history = yield* Option.getOrUndefined(kv)?.history ?? Effect.undefined
        const kept = history === undefined ? {} : { historyMillis: history.millis, historyRevisions: history.revisions }
        const space = yield* Option.getOrUndefined(kv)?.space ?? Effect.undefined
        return new Admin.SettingsView({
          ...(yield* node.status).configuration.settings,
          ...kept,
          ...space === undefined ? {} : { spaceBytesMax: space.bytesMax },
          ...changes
        })
      }),
      SessionOpen: Effect.fnUntraced(function*({ timeoutMillis }, { client }) {
        const options = { timeoutMillis: bounded(timeoutMillis) }
        const session = yield* Effect.mapError(node.openSession(options), raftRefused)
        yield* access.own(session, client.id, options)
        return new Admin.SessionView(session)
      }),
      Compact: Effect.fnUntraced(function*({ revision, timeoutMillis }) {
        const compact = Option.getOrUndefined(kv)?.compact
        if (Option.isNone(kv) || compact === undefined) {
          return yield* refuse("Refused", "this member has no old revisions: use another one")
        }
        const deadline: Deadline = (yield* Monotonic.now) + bounded(timeoutMillis)
        const wanted = Option.isSome(revision) ? revision.value : yield* newestRevision(kv.value, deadline)
        const result = yield* Effect.mapError(
          within(deadline, (timeoutMillis) => compact(wanted, { timeoutMillis })),
          raftRefused
        )
        if (result._tag === "Compacted") return new Admin.CompactView(result)
        // Nothing was written since the last compaction.
        if (Option.isNone(revision) && result._tag === "Invalid" && result.reason === "Compacted") {
          return new Admin.CompactView({ revision: wanted, compactedRevision: wanted })
        }
        if (result._tag === "Invalid") return yield* refuse("Invalid", result.message)
        return yield* raftRefused(new RaftError({ reason: result.reason, message: result.message }))
      }),
      LeaseRenew: ({ ids, timeoutMillis }) =>
        ids.length > WireLimits.leaseRenewalsMax
          ? refuse("Invalid", `one call renews at most ${WireLimits.leaseRenewalsMax} leases`)
          : onLeases(kv, (leases) => leases.renew(ids, { timeoutMillis: bounded(timeoutMillis) })),
      LeaseLook: Effect.fnUntraced(function*({ after, id, timeoutMillis }, { client }) {
        const options = { after, bytesMax: WireLimits.leaseKeysBytes, timeoutMillis: bounded(timeoutMillis) }
        const lease = yield* onLeases(kv, (leases) => leases.look(id, options))
        if (lease === undefined) return Option.none()
        yield* access.read(lease.keys, client.id)
        return Option.some(pageOf(lease, after))
      }),
      LeaseList: Effect.fnUntraced(function*({ after, timeoutMillis }, { client }) {
        const limit = WireLimits.leaseRenewalsMax
        const options = { after, limit, timeoutMillis: bounded(timeoutMillis), sees: () => access.sees(client.id) }
        const ids = yield* onLeases(kv, (leases) => leases.list(options))
        // The member may have learned of authorization only now. The list would then be empty for a wrong reason.
        yield* access.read([], client.id)
        return ids.filter((id) => id > after).slice(0, limit)
      }),
      Backup: ({ timeoutMillis }) =>
        sendBackup(
          Option.getOrUndefined(kv)?.backup,
          { member: info.name, version: info.version },
          bounded(timeoutMillis)
        ).pipe(
          Stream.mapError((error) => error._tag === "RaftError" ? raftRefused(error) : error)
        ),
      Status: () =>
        Effect.map(
          Effect.all([
            node.status,
            info.fenced,
            info.waiting ?? Effect.succeedNone,
            Option.getOrUndefined(kv)?.space ?? Effect.undefined,
            info.differing ?? Effect.succeed([]),
            info.cluster ?? Effect.succeedNone
          ]),
          ([status, fenced, waiting, space, differing, cluster]) =>
            statusOf(status, info, { fenced, waiting, space, differing, cluster })
        )
    })
  )
})

export const layer = Admin.group.toLayer(make)

/** The lease with those of its keys after `after` that fit into one answer, and at least one. */
const pageOf = ({ keys, leftMillis, ttlMillis }: LeaseView, after: Uint8Array): Admin.LeaseView => {
  const rest = keys.filter((key) => Buffer.compare(key, after) > 0)
  const page: Array<Uint8Array> = []
  let bytes = 0
  for (const key of rest) {
    bytes += key.length + 8
    if (page.length > 0 && bytes > WireLimits.leaseKeysBytes) break
    page.push(key)
  }
  return new Admin.LeaseView({ ttlMillis, leftMillis, keys: page, more: page.length < rest.length })
}

/** A call about leases. A witness has none. */
const onLeases = <A>(
  kv: Option.Option<Kv.Kv["Service"]>,
  use: (leases: NonNullable<Kv.Kv["Service"]["leases"]>) => Effect.Effect<A, RaftError>
): Effect.Effect<A, Admin.AdminError> => {
  const leases = Option.getOrUndefined(kv)?.leases
  return leases === undefined
    ? refuse("Refused", "this member has no leases: use another one")
    : Effect.mapError(use(leases), raftRefused)
}

type Part = readonly [name: string, change: Effect.Effect<void, Admin.AdminError>]

/** Makes changes that cannot be made together. If a later one fails, the error says which ones were made. */
const inTurn = Effect.fnUntraced(function*(parts: ReadonlyArray<Part>) {
  const made: Array<string> = []
  for (const [name, change] of parts) {
    yield* Effect.mapError(change, (error) =>
      made.length === 0 ? error : new Admin.AdminError({
        reason: "Unknown",
        message: `${made.join(" and ")} changed, but ${name} did not: ${error.message}`
      }))
    made.push(name)
  }
})

const limitSpace = Effect.fnUntraced(function*(
  kv: Option.Option<Kv.Kv["Service"]>,
  bytesMax: number,
  deadline: Deadline
) {
  const { limitSpace, space } = Option.getOrElse(kv, (): Partial<Kv.Kv["Service"]> => ({}))
  // A witness could pass the change on, but not return the settings.
  if (limitSpace === undefined || space === undefined) {
    return yield* refuse("Refused", "this member has no limit of space: use another one")
  }
  yield* applied(deadline, (options) => limitSpace(bytesMax, options))
})

/** Changes the given limits of the history, and keeps the others. */
const keepHistory = Effect.fnUntraced(function*(
  kv: Option.Option<Kv.Kv["Service"]>,
  changes: { readonly historyMillis: number | undefined; readonly historyRevisions: number | undefined },
  deadline: Deadline
) {
  const { history, keepHistory } = Option.getOrElse(kv, (): Partial<Kv.Kv["Service"]> => ({}))
  if (history === undefined || keepHistory === undefined) {
    return yield* refuse("Refused", "this member has no history: use another one")
  }
  const { millis, revisions } = yield* history
  const wanted = { millis: changes.historyMillis ?? millis, revisions: changes.historyRevisions ?? revisions }
  yield* applied(deadline, (options) => keepHistory(wanted, options))
})

/** Makes a change of the store's settings, and fails if it was refused. */
const applied = Effect.fnUntraced(function*(
  deadline: Deadline,
  apply: (
    options: { readonly timeoutMillis: number }
  ) => Effect.Effect<Kv.Invalid | Kv.Failed | undefined, RaftError>
) {
  const result = yield* Effect.mapError(within(deadline, (timeoutMillis) => apply({ timeoutMillis })), raftRefused)
  if (result?._tag === "Invalid") return yield* refuse("Invalid", result.message)
  if (result !== undefined) {
    return yield* raftRefused(new RaftError({ reason: result.reason, message: result.message }))
  }
})

const newestRevision = Effect.fnUntraced(function*(kv: Kv.Kv["Service"], deadline: Deadline) {
  const any: Kv.RangeOp = { key: new Uint8Array(1), end: new Uint8Array(0), limit: 1, reverse: false }
  const [result] = yield* Effect.mapError(
    within(deadline, (timeoutMillis) => kv.read([any], { consistency: "linearizable", timeoutMillis })),
    raftRefused
  )
  return result?._tag === "Range" ? result.revision : yield* refuse("Refused", "the newest revision cannot be read")
})

const bounded = (timeoutMillis: number): number => Math.min(Math.max(timeoutMillis, 1), Limits.rpcTimeoutMillisMax)

/** The time at which a call ends, in milliseconds of the monotonic clock. */
type Deadline = number

/** Calls raft with the time that is left. */
const within = <A, E>(deadline: Deadline, ask: (timeoutMillis: number) => Effect.Effect<A, E>): Effect.Effect<A, E> =>
  Effect.flatMap(Monotonic.now, (now) => ask(Math.max(Math.floor(deadline - now), 1)))

/**
 * Starts a call and returns its deadline. A configuration that is read afterwards includes every change committed
 * before.
 */
const confirm = Effect.fnUntraced(function*(node: Node, timeoutMillis: number) {
  const deadline: Deadline = (yield* Monotonic.now) + bounded(timeoutMillis)
  const patience = Math.min(bounded(timeoutMillis), Limits.confirmMillis)
  yield* Effect.mapError(node.configuration({ timeoutMillis: patience }), raftRefused)
  return deadline
})

/**
 * Waits until this member has the change that the leader has just committed, so that the reply shows it. The change is
 * committed even if this fails. So the reply leaves before the deadline: a client that timed out would not learn of the
 * change.
 */
const catchUp = (node: Node, deadline: Deadline): Effect.Effect<void> =>
  Effect.ignore(within(deadline - Limits.answerMarginMillis, (timeoutMillis) => node.configuration({ timeoutMillis })))

const change = (node: Node, requested: RaftNode.MembershipChange, deadline: Deadline) =>
  Effect.mapError(within(deadline, (timeoutMillis) => node.changeMembership(requested, { timeoutMillis })), refusedBy)

const refusedBy = (error: MembershipError): Admin.AdminError =>
  new Admin.AdminError({ reason: error.reason, message: error.message })

const checkId = (id: string): Effect.Effect<string, Admin.AdminError> =>
  /^[0-9a-f]{16}$/.test(id) && id !== "0000000000000000"
    ? Effect.succeed(id)
    : refuse("Invalid", `"${id}" is no member id: 16 hex digits, not all zero`)

const checkText = (
  texts: { readonly name: string; readonly peerAddress: string; readonly clientAddress: string }
): Effect.Effect<void, Admin.AdminError> => {
  if (texts.name === "" || texts.peerAddress === "") {
    return refuse("Invalid", "a member needs a name and a peer address")
  }
  for (const [what, text] of Object.entries(texts)) {
    if (new TextEncoder().encode(text).length > Limits.nameBytesMax) {
      return refuse("Invalid", `${what} is longer than ${Limits.nameBytesMax} bytes`)
    }
    if (/[\p{Cc}\p{Cs}]/u.test(text)) return refuse("Invalid", `${what} has a control character`)
  }
  return Effect.void
}

/** Finds a member by its id or its name. */
const findMember = Effect.fnUntraced(function*(node: Node, nameOrId: string) {
  const { configuration } = yield* node.status
  const member = configuration.members.find((each) => each.id === nameOrId) ??
    configuration.members.find((each) => each.name === nameOrId)
  if (member !== undefined) return member
  const names = configuration.members.map((each) => each.name).join(", ")
  return yield* refuse("NotFound", `no member is called ${nameOrId}; there are: ${names}`)
})

/** While a member is rebuilt, the old and the new member have the same name. Promote and update mean the new one. */
const findStaying = Effect.fnUntraced(function*(node: Node, nameOrId: string) {
  const found = yield* findMember(node, nameOrId)
  if (found.id === nameOrId) return found
  const { configuration } = yield* node.status
  return configuration.members.find((each) => each.replaces === found.id) ?? found
})

/**
 * While a member is rebuilt, its name is ambiguous for removal. To remove the old one alone would let the new one take
 * its place, so the caller gives the id.
 */
const findOnly = Effect.fnUntraced(function*(node: Node, nameOrId: string) {
  const found = yield* findMember(node, nameOrId)
  const { configuration } = yield* node.status
  const successor = configuration.members.find((each) => each.replaces === found.id)
  if (found.id === nameOrId || successor === undefined) return found
  return yield* refuse(
    "Conflict",
    `${nameOrId} is being rebuilt: ${successor.id} is to replace ${found.id}. Remove ${successor.id} first, by its id, then ${nameOrId}`
  )
})

/**
 * How a present member differs from the one that the caller asks for. Client addresses are not compared: the member's
 * own counts.
 */
const contradictionOf = (
  asked: { readonly id: Option.Option<string>; readonly learnerOnly: boolean; readonly witness: boolean },
  { autoPromote, id, role }: Admin.MemberView
): string | undefined => {
  if (Option.isSome(asked.id) && asked.id.value !== id) return `under the id ${id}`
  if (asked.witness && role === "voter") return "and holds data: it is no witness"
  if (asked.learnerOnly && role !== "learner") return `as a ${role}: a voter does not become a learner again`
  if (asked.learnerOnly && autoPromote) return "as a learner that becomes a voter by itself: take it out first"
  return undefined
}

const find = (node: Node, nameOrId: string): Effect.Effect<MemberId, Admin.AdminError> =>
  Effect.map(findMember(node, nameOrId), ({ id }) => id)

const viewOf = (status: RaftNode.Status, member: Configuration.Member): Admin.MemberView =>
  new Admin.MemberView({
    id: member.id,
    name: member.name,
    peerAddress: member.peerAddress,
    clientAddress: member.clientAddress,
    role: !Configuration.isVoter(status.configuration, member.id) ? "learner" : member.witness ? "witness" : "voter",
    autoPromote: member.autoPromote,
    priority: member.priority,
    isLeader: Option.getOrUndefined(status.leader) === member.id
  })

const listOf = (status: RaftNode.Status): Admin.MemberListView =>
  new Admin.MemberListView({
    members: status.configuration.members.map((member) => viewOf(status, member)),
    leader: status.leader,
    isJoint: Configuration.isJoint(status.configuration)
  })

const statusOf = (
  status: RaftNode.Status,
  info: MemberInfo["Service"],
  { cluster, differing, fenced, space, waiting }: {
    readonly fenced: Option.Option<string>
    readonly waiting: Option.Option<string>
    readonly space: { readonly bytes: number | undefined; readonly bytesMax: number } | undefined
    readonly differing: ReadonlyArray<string>
    readonly cluster: Option.Option<string>
  }
): Admin.StatusView => {
  const { configuration } = status
  const nameOf = (id: MemberId) => Configuration.find(configuration, id)?.name ?? ""
  return new Admin.StatusView({
    id: status.id,
    name: info.name,
    version: info.version,
    clientAddress: info.clientAddress,
    peerAddress: info.peerAddress,
    role: status.role,
    term: status.term,
    leader: status.leader,
    leaderName: Option.match(status.leader, { onNone: () => "", onSome: nameOf }),
    commitIndex: status.commitIndex,
    appliedIndex: status.appliedIndex,
    lastIndex: status.lastIndex,
    previousIndex: status.previousIndex,
    members: configuration.members.length,
    voters: configuration.voters.length,
    copies: status.copies,
    peers: status.peers.map((peer) => new Admin.PeerView({ ...peer, name: nameOf(peer.id) })),
    fenced: Option.orElse(
      fenced,
      () =>
        Option.map(Option.fromUndefinedOr(status.damage), (damage) => `the state is damaged, the log is not: ${damage}`)
    ),
    ...Option.isSome(cluster) && { cluster: cluster.value },
    ...Option.isSome(waiting) && { waiting: waiting.value },
    ...status.level !== undefined && { level: status.level },
    ...status.levelHeldBackBy !== undefined && { levelHeldBackBy: status.levelHeldBackBy.map(nameOf) },
    ...differing.length > 0 && { differing },
    ...space?.bytes !== undefined && { spaceBytes: space.bytes, spaceBytesMax: space.bytesMax }
  })
}
