/**
 * Adds members to the cluster. The steps:
 *
 * - `identify`: ask the new member on its peer port for its id.
 * - `admit`: add it to the configuration, as a learner that becomes a voter once it has caught up.
 * - `notify`: send it the cluster id and the configuration. It also finds them by itself if it knows another member.
 *
 * A member that returns under a new id is added by `LostDisk`.
 */
import { Admin } from "@dkv/protocol"
import { Configuration } from "@dkv/raft"
import type { RaftNode } from "@dkv/raft"
import { Admission } from "@dkv/server"
import { Control } from "@dkv/transport"
import { Effect, Layer, Option } from "effect"
import * as Bootstrap from "./Bootstrap.ts"
import * as ControlMessage from "../control/ControlMessage.ts"
import type { Answer } from "../control/ControlMessage.ts"
import * as Limits from "../Limits.ts"
import { configurationEntry } from "../identity/MemberIdentity.ts"
import type { MemberIdentity } from "../identity/MemberIdentity.ts"
import type { MemberRecordError } from "../identity/MemberRecord.ts"
import * as MemberId from "../identity/MemberId.ts"
import * as Peers from "../control/Peers.ts"
import * as Retry from "../control/Retry.ts"

type Node = RaftNode.RaftNode["Service"]

/** The part that the client port needs for `dkvctl member-join`. That call changes the configuration itself. */
export const layer = (self: MemberIdentity): Layer.Layer<never, never, Control.Control> =>
  Layer.effect(
    Admission.Admission,
    Effect.zipWith(Control.Control, MemberId.Source, (control, source): Admission.Admission => ({
      newId: Effect.provideService(MemberId.make, MemberId.Source, source),
      identify: (name, peerAddress) =>
        Effect.provideService(identify(self, name, peerAddress), Control.Control, control),
      admitted: (member, configuration) =>
        notify(member.peerAddress, member.id, clusterOf(self), configuration).pipe(
          Effect.catch((silence) =>
            Effect.logInfo(`${member.name} was added to the cluster, but could not be notified yet: ${silence.message}`)
          ),
          Effect.asVoid,
          Effect.provideService(Control.Control, control)
        )
    }))
  )

const clusterOf = (self: MemberIdentity): string => Option.getOrElse(self.record().clusterId, () => "")

const conflict = (message: string) => new Admin.AdminError({ reason: "Conflict", message })

const notReady = (message: string) => new Admin.AdminError({ reason: "NotReady", message })

/** Whether the member that answered belonged to this cluster, and still runs under its old id. */
const isUnawareOfRemoval = Effect.fnUntraced(function*(self: MemberIdentity, answer: ControlMessage.Initialised) {
  const node = self.node()
  if (node === undefined || answer.clusterId !== clusterOf(self) || answer.returnsAs !== undefined) return false
  // It may have joined by itself a moment ago.
  const committed = yield* Effect.mapError(node.configuration(), ({ message }) => notReady(message))
  return [committed, (yield* node.status).configuration].every(({ members }) =>
    members.every(({ name }) => name !== answer.name)
  )
})

const identify = Effect.fnUntraced(function*(self: MemberIdentity, name: string, peerAddress: string): Effect.fn.Return<
  Admission.Candidate,
  Admin.AdminError,
  Control.Control
> {
  const probe = (more?: { readonly removedId: string }) =>
    Peers.ask(peerAddress, {
      _tag: "Probe",
      version: ControlMessage.version,
      name: self.options.name,
      memberId: self.record().memberId,
      ...more
    }, Limits.probeTimeoutMillis).pipe(
      Effect.mapError(({ message }) =>
        notReady(
          `${name} does not answer at ${peerAddress}: start it first, with --initial-cluster-state=existing (${message})`
        )
      )
    )
  let answer = yield* probe()
  // Under its old id it would become a voter, then find its removal in the log, and stop.
  if (answer._tag === "Initialised" && answer.name === name && (yield* isUnawareOfRemoval(self, answer))) {
    answer = yield* probe({ removedId: answer.memberId })
  }
  switch (answer._tag) {
    case "Uninitialised":
      if (answer.name !== name) {
        return yield* conflict(`the member at ${peerAddress} is called ${answer.name}, not ${name}`)
      }
      return { id: answer.memberId, clientAddress: answer.clientAddress, witness: answer.witness }
    case "Initialised":
      if (answer.name !== name) {
        return yield* conflict(`the member at ${peerAddress} is called ${answer.name}, not ${name}`)
      }
      if (answer.clusterId === clusterOf(self)) {
        if (answer.returnsAs !== undefined) {
          const { clientAddress, memberId } = answer.returnsAs
          return { id: memberId, clientAddress, witness: answer.witness }
        }
        const entry = answer.configuration.members.find((member) => member.id === answer.memberId)
        return { id: answer.memberId, clientAddress: entry?.clientAddress ?? "", witness: answer.witness }
      }
      return yield* conflict(
        `${name} at ${peerAddress} belongs to cluster ${answer.clusterId} already: stop it and remove its data directory first`
      )
    default:
      return yield* conflict(
        `${name} at ${peerAddress} refuses: ${answer._tag === "Refused" ? answer.message : "unexpected answer"}`
      )
  }
})

/** Returns a refusal if a new member does not answer at the address that it has given. */
export const dialBack = (
  self: MemberIdentity,
  { name, peerAddress }: Configuration.Member
): Effect.Effect<Answer | undefined, never, Control.Control> =>
  Effect.match(identify(self, name, peerAddress), {
    onSuccess: () => undefined,
    onFailure: ({ message, reason }) =>
      ControlMessage.refused(
        "NotReady",
        reason === "Conflict"
          ? message
          : `the leader does not reach ${name} at ${peerAddress}: check this address and the network`
      )
  })

/** Adds `candidate` as a learner that is promoted automatically, and notifies it. */
const admit = Effect.fnUntraced(function*(
  self: MemberIdentity,
  node: Node,
  candidate: { readonly peerAddress: string; readonly answer: ControlMessage.Uninitialised }
) {
  const { answer, peerAddress } = candidate
  const clusterId = Option.getOrElse(self.record().clusterId, () => "")
  const configuration = yield* node.changeMembership({
    _tag: "Join",
    member: {
      ...configurationEntry(self, answer.memberId, true),
      name: answer.name,
      witness: answer.witness,
      peerAddress,
      clientAddress: answer.clientAddress
    },
    replaces: Option.none()
  })
  yield* Effect.ignore(notify(peerAddress, answer.memberId, clusterId, configuration))
})

/** Notifies a member that it was added. Without this, it finds out by itself if it knows another member. */
const notify = (
  peerAddress: string,
  memberId: string,
  clusterId: string,
  configuration: Configuration.Configuration
) =>
  Peers.ask(
    peerAddress,
    { _tag: "Adopt", version: ControlMessage.version, memberId, clusterId, configuration },
    Limits.probeTimeoutMillis
  )

/**
 * Adds the listed members that did not answer when this member founded the cluster with `--force-new-cluster`, each
 * once.
 */
export const admitPending = Effect.fnUntraced(function*(self: MemberIdentity, node: Node): Effect.fn.Return<
  void,
  MemberRecordError,
  Control.Control
> {
  const request = {
    _tag: "Probe",
    version: ControlMessage.version,
    name: self.options.name,
    memberId: node.id
  } as const
  const report = yield* Bootstrap.makeReporter
  const strangers = new Map(self.record().pending.map((name) => [name, Bootstrap.reporter(Effect.logWarning)]))
  yield* Retry.until(Effect.gen(function*() {
    for (const name of self.record().pending) {
      const { configuration } = yield* node.status
      const listed = self.options.initialCluster.find((each) => each.name === name)
      const isIn = configuration.members.some((member) => member.name === name)
      if (listed !== undefined && !isIn && !Configuration.wasRemoved(configuration, name)) {
        const answer = yield* Effect.option(Peers.ask(listed.peerAddress, request, Limits.probeTimeoutMillis))
        if (
          Option.isSome(answer) && answer.value._tag === "Initialised" && answer.value.clusterId !== clusterOf(self) &&
          // A restored member that has not run is about to join, or logs why not.
          !["unused", "dropping"].includes(answer.value.restored?.stage ?? "")
        ) {
          yield* (strangers.get(name) ?? report)(
            `${name} at ${listed.peerAddress} belongs to cluster ${answer.value.clusterId}, and this is another one with other data: stop one of the two clusters, and start its members with empty data directories`
          )
        }
        if (Option.isNone(answer) || answer.value._tag !== "Uninitialised" || answer.value.name !== name) continue
        const candidate = { peerAddress: listed.peerAddress, answer: answer.value }
        const done = yield* admit(self, node, candidate).pipe(
          Effect.as(true),
          Effect.catch((error) => Effect.as(report(`${name} cannot be added yet: ${error.message}`), false))
        )
        if (!done) continue
        yield* Effect.logInfo(`${name} has started and was added to the cluster`)
      }
      yield* self.update((record) => ({ ...record, pending: record.pending.filter((other) => other !== name) }))
    }
    return self.record().pending.length === 0
  }))
})
