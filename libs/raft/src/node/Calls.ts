/**
 * The calls that wait for the cluster: proposals, read barriers and changes of membership. Each puts a request into a
 * queue of the member, and the `Completer` resumes its caller.
 */
import type { Timeline } from "@dkv/telemetry"
import { Effect, Option } from "effect"
import * as SessionCodec from "../codec/SessionCodec.ts"
import * as Configuration from "../core/Configuration.ts"
import type { MemberId } from "../core/Entry.ts"
import type { NodeContext } from "../loop/NodeContext.ts"
import { now } from "../loop/NodeContext.ts"
import type { ChangeWish } from "../PeerMessage.ts"
import type { Answer, Purpose } from "../PeerMessage.ts"
import type { Group } from "../proposal/Proposals.ts"
import { MembershipError, RaftError } from "../RaftError.ts"
import type { MembershipChange, RaftNode } from "../RaftService.ts"
import type { ChangeReason } from "../request/MembershipRequests.ts"
import * as Session from "../Session.ts"
import * as LeaderDeparture from "../tasks/LeaderDeparture.ts"
import { settingsOf, stalenessOf, timeoutOf } from "./Times.ts"

export type Calls = Pick<
  RaftNode["Service"],
  | "propose"
  | "proposeEach"
  | "openSession"
  | "readBarrier"
  | "configuration"
  | "changeMembership"
  | "transferLeadership"
>

/** `failureOf` returns why the member has stopped, if it has failed. */
export const make = (member: NodeContext, failureOf: () => string | undefined): Calls => {
  const { core, counts } = member

  const add = (commands: ReadonlyArray<Uint8Array>, purpose: Purpose, timeoutMillis: number, timeline?: Timeline) =>
    Effect.callback<ReadonlyArray<Answer>, RaftError>((resume) => {
      const answer: Group["answer"] = (exit) => {
        counts.proposalsPending -= commands.length
        if (exit._tag === "Failure") counts.proposalsFailed += commands.length
        member.completer.add(() => resume(exit))
      }
      const time = now(member)
      const refused = member.proposals.add(commands, purpose, time, time + timeoutMillis, answer, false, timeline)
      if (refused !== undefined) {
        counts.proposalsFailed += commands.length
        return resume(Effect.fail(refused))
      }
      counts.proposalsPending += commands.length
      member.deadlinesWakeup.ringUnsafe()
    })

  const proposeEach: RaftNode["Service"]["proposeEach"] = (commands, callOptions) => {
    const stamp = callOptions?.session
    if (stamp !== undefined && Session.countOf(stamp.runs) !== commands.length) {
      return Effect.die(
        new Error(`${commands.length} commands, but sequence numbers for ${Session.countOf(stamp.runs)}`)
      )
    }
    return commands.length === 0
      ? Effect.succeed([])
      : add(commands, stamp ?? "Commands", timeoutOf(callOptions), callOptions?.timeline)
  }

  const propose: RaftNode["Service"]["propose"] = (commands, callOptions) =>
    Effect.flatMap(proposeEach(commands, callOptions), resultsOf)

  const openSession: RaftNode["Service"]["openSession"] = (callOptions) =>
    Effect.flatMap(
      add([new Uint8Array(0)], "OpenSession", timeoutOf(callOptions)),
      (answers) => Effect.map(resultsOf(answers), ([id]) => SessionCodec.decodeId(id!))
    )

  const barrier: RaftNode["Service"]["readBarrier"] = (callOptions) =>
    Effect.callback((resume) => {
      const time = now(member)
      const maxStalenessMillis = stalenessOf(callOptions)
      if (maxStalenessMillis > 0 && member.readers.isFresh(time, maxStalenessMillis)) {
        return resume(Effect.succeed(member.applier.head().index))
      }
      const deadline = time + timeoutOf(callOptions)
      const refused = member.readers.add(deadline, (exit) => {
        if (exit._tag === "Failure") counts.readsFailed++
        member.completer.add(() => resume(exit))
      }, callOptions?.waitsForApply)
      if (refused === undefined) return member.deadlinesWakeup.ringUnsafe()
      counts.readsFailed++
      resume(Effect.fail(refused))
    })

  const change = (wish: ChangeWish, timeoutMillis: number) =>
    Effect.callback<MemberId, MembershipError>((resume) => {
      member.changes.add(
        wish,
        now(member) + timeoutMillis,
        (refusal, leader) =>
          member.completer.add(() =>
            resume(refusal === undefined ? Effect.succeed(leader) : Effect.fail(refusalOf(refusal, failureOf())))
          )
      )
      member.deadlinesWakeup.ringUnsafe()
    })

  return {
    propose,
    proposeEach,
    openSession,
    readBarrier: core.witness ? () => Effect.fail(holdsNothing()) : barrier,
    configuration: (callOptions) => Effect.map(barrier(callOptions), () => core.configuration),
    changeMembership: (wish, callOptions) => {
      const timeoutMillis = timeoutOf(callOptions)
      const asked = wish._tag === "Leave"
        ? LeaderDeparture.leave(member, change, wish, timeoutMillis)
        : change(wishOf(wish), timeoutMillis)
      return Effect.map(asked, () => core.configuration)
    },
    transferLeadership: (to, callOptions) =>
      change({ _tag: "Transfer", to: Option.getOrElse(to, () => "") }, timeoutOf(callOptions))
  }
}

/** The results alone, or the first error among them. */
const resultsOf = (answers: ReadonlyArray<Answer>): Effect.Effect<ReadonlyArray<Uint8Array>, RaftError> => {
  for (const answer of answers) if (answer instanceof RaftError) return Effect.fail(answer)
  return Effect.succeed(answers as ReadonlyArray<Uint8Array>)
}

const holdsNothing = (): RaftError =>
  new RaftError({ reason: "Witness", message: "This member is a witness and holds no data; read from another member." })

const wishOf = (change: MembershipChange): ChangeWish => {
  switch (change._tag) {
    case "Join": {
      const { member, replaces } = change
      return { _tag: "Join", member: Option.isNone(replaces) ? member : { ...member, replaces: replaces.value } }
    }
    case "Configure":
      return { _tag: "Configure", settings: settingsOf(change.settings) }
    default:
      return change
  }
}

const explanations: { readonly [Reason in ChangeReason]: string } = {
  Pending: "Another change of membership or leadership is under way; wait for it and try again.",
  NotReady: "Not ready: the leader is new, or the learner has not caught up; try again soon.",
  NoQuorum: "The members that would form the new quorum do not answer; start them, or force the change.",
  LastVoter: "The last voter that holds data cannot leave the cluster.",
  NotFound: "No such member.",
  Conflict:
    "Another member has this id, name or address, or the member is already in the cluster and only one of the two is a witness.",
  Invalid:
    "A value is outside its limits: a priority has 32 bits, deadMemberMillis is at least 10 election timeouts, and a cluster has at most " +
    `${Configuration.membersMax} members.`,
  NotVoter: "Only a voter that holds data can lead, and no other one answers.",
  NoLeader: "No leader was known before the deadline; nothing changed, try again.",
  Unknown:
    "The outcome is not known: the leader changed or the deadline passed; check the members before you try again.",
  Timeout: "The transfer did not finish within an election timeout, and the leader has not changed; try again.",
  Busy: "Too many membership changes wait for an answer; try again later.",
  Stopped: "The member is stopping; try another member."
}

const refusalOf = (reason: ChangeReason, failure: string | undefined): MembershipError =>
  new MembershipError({
    reason,
    message: reason === "Stopped" && failure !== undefined ? failure : explanations[reason]
  })
