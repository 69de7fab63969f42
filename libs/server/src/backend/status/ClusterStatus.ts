/** The state of the whole cluster as one member finds it: it asks all others for their status. It needs no leader. */
import { Findings } from "@dkv/protocol"
import type { Admin } from "@dkv/protocol"
import type { Configuration, RaftError } from "@dkv/raft"
import { Vitals } from "@dkv/telemetry"
import { Context, Duration, Effect, Exit, Result } from "effect"
import type { Scope } from "effect"
import * as Limits from "../../Limits.ts"
import * as Activity from "./Activity.ts"
import { listOf, statusOf } from "./MemberViews.ts"
import type { Parts } from "../parts/Parts.ts"

/** The status of one member. */
export interface Report {
  readonly status: Admin.StatusView
  readonly activity: Activity.Activity
}

export interface NoReport {
  readonly reason: string
  /** The member runs, but has refused. An older version always does. */
  readonly hasAnswered: boolean
}

export interface Member extends Findings.MemberState {
  readonly activity: Activity.Activity | undefined
  readonly hasAnswered: boolean
}

export interface ClusterStatus {
  /** The member that has asked. */
  readonly self: Admin.StatusView
  readonly isJoint: boolean
  readonly members: ReadonlyArray<Member>
  readonly findings: ReadonlyArray<Findings.Finding>
}

/** The way to the other members. The program that composes the member supplies it. */
export interface Peers {
  readonly ask: (member: Configuration.Member, timeoutMillis: number) => Effect.Effect<Report, NoReport>
  /** Gives the others this report when they ask, until the scope closes. */
  readonly serve: (own: Effect.Effect<Report, RaftError>) => Effect.Effect<void, never, Scope.Scope>
}

export const Peers: Context.Reference<Peers> = Context.Reference<Peers>("@dkv/server/StatusPeers", {
  defaultValue: () => ({
    ask: () => Effect.fail({ reason: "this member cannot ask others", hasAnswered: false }),
    serve: () => Effect.void
  })
})

export const ownStatus = Effect.fnUntraced(function*(
  { info, node, store }: Parts
): Effect.fn.Return<Admin.StatusView, RaftError> {
  const { cluster, differing, fenced, isRemoved, waiting } = info
  const more = yield* Effect.all({
    cluster,
    differing,
    fenced,
    isRemoved,
    waiting,
    space: store.space,
    vitals: Vitals.read
  })
  return statusOf(yield* (yield* node).status, info, more)
})

/** Returns the query of the status. Callers share it, so their number does not change the load on the other members. */
export const make = Effect.fnUntraced(function*(
  parts: Parts
): Effect.fn.Return<Effect.Effect<ClusterStatus, RaftError>, never, Scope.Scope> {
  const peers = yield* Peers
  const own = Effect.provideContext(
    Effect.all({ status: ownStatus(parts), activity: Activity.read }),
    yield* Effect.context()
  )
  yield* peers.serve(own)
  const query = Effect.gen(function*() {
    const { status } = yield* parts.node
    const { configuration, id } = yield* status
    const reports = new Map(
      yield* Effect.forEach(
        configuration.members.filter((member) => member.id !== id && member.name !== ""),
        (member) =>
          Effect.map(Effect.result(peers.ask(member, Limits.surveyMillis)), (report) => [member.id, report] as const),
        { concurrency: "unbounded" }
      )
    )
    const self = yield* own
    reports.set(id, Result.succeed(self))
    const list = listOf(yield* status)
    const answers = Array.from(
      reports,
      ([id, report]) =>
        [id, Result.isSuccess(report) ? report.success.status : { error: report.failure.reason }] as const
    )
    const { findings, members } = Findings.of(list, new Map<string, (typeof answers)[number][1]>(answers))
    const memberOf = (state: Findings.MemberState): Member => {
      const report = reports.get(state.member.id)
      return report === undefined || Result.isFailure(report)
        ? { ...state, activity: undefined, hasAnswered: report?.failure.hasAnswered ?? false }
        : { ...state, activity: report.success.activity, hasAnswered: true }
    }
    return { self: self.status, isJoint: list.isJoint, members: members.map(memberOf), findings }
  })
  const shared = yield* Effect.cachedWithTTL(
    Effect.timed(query),
    // The time counts from its start. A query that has waited for a silent member is old when it ends.
    (exit) => Exit.isSuccess(exit) ? Math.max(0, Limits.surveySharedMillis - Duration.toMillis(exit.value[0])) : 0
  )
  // A caller that leaves must not interrupt the query of the others.
  return Effect.uninterruptible(Effect.map(shared, ([, found]) => found))
})
