/**
 * Gets a member with a new data directory into a cluster.
 *
 * The member asks the other listed members in rounds and acts on their answers (`Decision`), unless one of them
 * notifies it first. Meanwhile it answers requests itself (`ControlHandlers`). After a crash at any point the member starts
 * here again with the same id, and the next rounds show how far it had got.
 */
import { Address, Monotonic } from "@dkv/protocol"
import { MembershipError, type MemberStopped } from "@dkv/raft"
import type { Control } from "@dkv/transport"
import { Deferred, Effect, Option } from "effect"
import type { Duration } from "effect"
import * as ControlMessage from "../control/ControlMessage.ts"
import { decide } from "./Decision.ts"
import type { Decision, Reply } from "./Decision.ts"
import * as Limits from "../Limits.ts"
import * as MemberId from "../identity/MemberId.ts"
import type { MemberRecordError, Record } from "../identity/MemberRecord.ts"
import * as DuplicateMember from "../identity/DuplicateMember.ts"
import * as Peers from "../control/Peers.ts"
import * as Retry from "../control/Retry.ts"
import { configurationEntry, contactsOf } from "../identity/MemberIdentity.ts"
import type { MemberIdentity } from "../identity/MemberIdentity.ts"

/**
 * Waits until the member belongs to a cluster, and returns its record. There is no time limit; the log says what the
 * member waits for. `ControlHandlers.serve` must be running. It founds no cluster while `whyNotFound` has a reason.
 */
export const run = Effect.fnUntraced(
  function*(
    self: MemberIdentity,
    listenAddress?: string,
    whyNotFound: Effect.Effect<string | undefined, MemberStopped> = Effect.undefined
  ): Effect.fn.Return<
    Record,
    MemberRecordError | MemberStopped,
    Control.Control
  > {
    const record = self.record()
    if (Option.isSome(record.clusterId)) {
      if (self.options.forceNewCluster) {
        yield* Effect.logWarning(
          `--force-new-cluster has no effect: this member belongs to cluster ${record.clusterId.value} already. ` +
            "To continue without the other members, as etcd does with this flag, stop this one and run dkv recover"
        )
      }
      return record
    }
    const log = yield* makeReporter
    const mismatch = portMismatch(self, listenAddress)
    const report: Report = (reason) => {
      self.setWaiting(mismatch + reason)
      return log(mismatch + reason)
    }
    const startedAt = yield* Monotonic.now
    const rounds = Retry.until(Effect.gen(function*() {
      const replies = yield* probeListed(self)
      const waitedMillis = (yield* Monotonic.now) - startedAt
      const forceNewCluster = self.options.forceNewCluster && waitedMillis >= Limits.forceAfterMillis
      const decision = decide(record.memberId, { ...self.options, forceNewCluster }, replies)
      const reason = decision._tag === "Found" ? yield* whyNotFound : undefined
      return yield* act(self, reason === undefined ? decision : { _tag: "Wait", reason }, report)
    }))
    return yield* Effect.raceFirst(
      Deferred.await(self.initialised),
      Effect.andThen(rounds, Deferred.await(self.initialised))
    )
  }
)

/** Empty if the member listens on its listed port. Another port is not refused, because a container may map one to the other. */
const portMismatch = ({ options: { name, peerAddress } }: MemberIdentity, listenAddress = ""): string => {
  const port = Address.parse(listenAddress)?.port ?? 0
  return port === 0 || port === Address.parse(peerAddress)?.port
    ? ""
    : `${name} listens on ${listenAddress}, but the other members connect to ${peerAddress} ` +
      "(unless that port is forwarded, set it in --listen-peer-address); "
}

/** Limits the time in which a member gets its cluster, if there is a limit. The error says what it was waiting for. */
export const within = <A, E, R>(
  self: MemberIdentity,
  joining: Effect.Effect<A, E, R>,
  duration: Duration.Input | undefined
): Effect.Effect<A, E | MembershipError, R> =>
  duration === undefined ? joining : Effect.timeoutOrElse(joining, {
    duration,
    orElse: () =>
      Effect.fail(new MembershipError({
        reason: "Timeout",
        message: `this member has not joined a cluster within joinTimeout: ${
          self.waiting() ?? "no member has answered yet"
        }`
      }))
  })

/** Asks the other listed members for their ids and their cluster. */
export const probeListed = (self: MemberIdentity): Effect.Effect<ReadonlyArray<Reply>, never, Control.Control> => {
  const { initialCluster, name } = self.options
  const request = { _tag: "Probe", version: ControlMessage.version, name, memberId: self.record().memberId } as const
  return Effect.forEach(
    initialCluster.filter((listed) => listed.name !== name),
    (listed) =>
      Effect.match(Peers.ask(listed.peerAddress, request, Limits.probeTimeoutMillis), {
        onSuccess: (answer): Reply => ({ listed, answer: Option.some(answer) }),
        // A member refuses requests for a moment while it starts: that is no reason worth a log line.
        onFailure: ({ hasTimedOut, isStarting, message }): Reply => ({
          listed,
          answer: Option.none(),
          hasTimedOut,
          ...(isStarting ? {} : { silence: message.replace(`${listed.peerAddress}: `, "") })
        })
      }),
    { concurrency: "unbounded" }
  )
}

export type Report = (reason: string) => Effect.Effect<void>

/**
 * Returns a function that logs what the member waits for: at each change, and every `Limits.reminderMillis` while it
 * stays the same.
 */
export const makeReporter: Effect.Effect<Report> = Effect.sync(() => reporter(Effect.logInfo))

/** The same with another level of the log. */
export const reporter = (log: Report): Report => {
  let last = ""
  let at = -Infinity
  return Effect.fnUntraced(function*(reason: string) {
    const now = yield* Monotonic.now
    if (reason === last && now - at < Limits.reminderMillis) return
    last = reason
    at = now
    yield* log(reason)
  })
}

/** Returns true once the member belongs to a cluster. */
const act = Effect.fnUntraced(function*(self: MemberIdentity, decision: Decision, report: Report): Effect.fn.Return<
  boolean,
  MemberRecordError,
  Control.Control
> {
  switch (decision._tag) {
    case "Wait":
      yield* report(decision.reason)
      return false
    case "Found": {
      const { configuration, pending } = decision
      const clusterId = yield* MemberId.make
      const names = configuration.members.map((member) => member.name).join(", ")
      yield* Effect.logInfo(`all agree: founding cluster ${clusterId} of ${names}, with a new, empty store`)
      yield* self.initialise({ clusterId, founding: Option.some(configuration), pending, contacts: [] })
      return true
    }
    case "Adopt":
      yield* self.initialise({
        clusterId: decision.clusterId,
        founding: decision.founding,
        pending: [],
        contacts: contactsOf(decision.configuration)
      })
      return true
    case "Rejoin":
      return yield* rejoin(self, decision, report)
    case "Claim": {
      const { clusterId, configuration, memberId } = decision
      if (!(yield* askForPlace(self, memberId, decision, report))) return false
      yield* Effect.logInfo(`${self.options.name} takes the place that cluster ${clusterId} has reserved for it`)
      const contacts = contactsOf(configuration)
      yield* self.initialise({ clusterId, memberId, founding: Option.none(), pending: [], contacts })
      return true
    }
  }
})

const rejoin = Effect.fnUntraced(function*(
  self: MemberIdentity,
  rejoin: Rejoin,
  report: Report
): Effect.fn.Return<boolean, MemberRecordError, Control.Control> {
  const { memberId } = self.record()
  if (!(yield* askForPlace(self, memberId, rejoin, report))) return false
  const { clusterId, configuration, isNew } = rejoin
  const { name } = self.options
  yield* Effect.logInfo(
    isNew
      ? `${name} joins cluster ${clusterId}, first as a learner`
      : `the data of ${name} is missing: it returns to cluster ${clusterId} with a new id, as ${name} (member ${memberId}), first as a learner`
  )
  yield* self.initialise({ clusterId, founding: Option.none(), pending: [], contacts: contactsOf(configuration) })
  return true
})

type Rejoin = Extract<Decision, { readonly _tag: "Rejoin" }>

/**
 * Asks one member after another for a place as `memberId`. If the answer is lost although the member was added, the next
 * round finds it in the configuration.
 */
export const askForPlace = Effect.fnUntraced(function*(
  self: MemberIdentity,
  memberId: string,
  decision: Extract<Decision, { readonly _tag: "Rejoin" | "Claim" }>,
  report: Report
): Effect.fn.Return<boolean, never, Control.Control> {
  const { clusterId, via } = decision
  const request = {
    ...decision._tag === "Claim" ? { _tag: "Claim" as const } : { _tag: "Join" as const, isNew: decision.isNew },
    version: ControlMessage.version,
    clusterId,
    member: configurationEntry(self, memberId, true),
    forwarded: false
  } as const
  let refusal = self.namesake.isOwner() ? DuplicateMember.advice : "no member answered"
  for (const address of self.namesake.isOwner() ? [] : via) {
    const answer = yield* Peers.ask(address, request, Limits.joinTimeoutMillis).pipe(
      Effect.catch((silence) => Effect.succeed(ControlMessage.refused("NotReady", silence.message)))
    )
    if (answer._tag === "Accepted") return true
    yield* self.namesake.note(answer)
    if (answer._tag === "Refused") refusal = answer.message
  }
  yield* report(`${self.options.name} asks cluster ${clusterId} for its place: ${refusal}`)
  return false
})
