/**
 * Removes the leader from the cluster. A removed member receives nothing more, so a leader that is removed with
 * proposals under way never learns their outcome. It therefore transfers leadership first, and learns the outcome as a
 * follower. A leader that stops does the same.
 */
import { Effect } from "effect"
import type { Change } from "../core/Input.ts"
import type { MemberId } from "../core/Entry.ts"
import * as Limits from "../Limits.ts"
import type { NodeContext } from "../loop/NodeContext.ts"
import { now } from "../loop/NodeContext.ts"
import type { ChangeWish } from "../PeerMessage.ts"
import type { MembershipError } from "../RaftError.ts"

type Ask = (wish: ChangeWish, timeoutMillis: number) => Effect.Effect<MemberId, MembershipError>

/**
 * Removes the member of `wish`. Whether it is the leader is decided when this runs. If the transfer fails, the leader
 * is removed anyway. If the removal is refused, the leader stays the same.
 */
export const leave = Effect.fnUntraced(function*(
  member: NodeContext,
  ask: Ask,
  wish: Extract<Change, { readonly _tag: "Leave" }>,
  timeoutMillis: number
): Effect.fn.Return<MemberId, MembershipError> {
  const deadline = now(member) + timeoutMillis
  if (member.core.leader !== wish.id) return yield* ask(wish, timeoutMillis)
  const transfer = { _tag: "Transfer", to: "", before: wish } as const
  const moved = yield* Effect.result(askWhenReady(member, ask, transfer, deadline - timeoutMillis / 2))
  const remove = askWhenReady(member, ask, wish, deadline)
  if (moved._tag === "Failure") {
    return yield* Effect.tap(
      remove,
      Effect.logInfo(`member ${wish.id} leaves the cluster as its leader: ${moved.failure.message}`)
    )
  }
  // The new leader may commit its first entry before all voters have answered it.
  const answeredBy = Math.min(now(member) + member.core.settings.electionTimeoutMillis, (now(member) + deadline) / 2)
  // A voter that has just failed still counted for the old leader.
  const moveBack = Effect.catch(
    askWhenReady(member, ask, { _tag: "Transfer", to: wish.id }, deadline),
    ({ message }) => Effect.logWarning(`member ${wish.id} stays in the cluster, but may no longer lead: ${message}`)
  )
  return yield* repeating(member, remove, "NoQuorum", answeredBy).pipe(
    Effect.tap(
      Effect.logInfo(`member ${wish.id} leaves the cluster; it transferred leadership to member ${moved.success}`)
    ),
    Effect.tapError(({ reason }) => reason === "NoQuorum" || reason === "Pending" ? moveBack : Effect.void)
  )
})

/** A new leader accepts changes once it has committed an entry of its own term. */
const askWhenReady = (member: NodeContext, ask: Ask, wish: ChangeWish, deadline: number): ReturnType<Ask> =>
  repeating(member, Effect.suspend(() => ask(wish, Math.max(deadline - now(member), 1))), "NotReady", deadline)

const repeating = (
  member: NodeContext,
  request: ReturnType<Ask>,
  after: MembershipError["reason"],
  deadline: number
): ReturnType<Ask> =>
  request.pipe(
    Effect.tapError(({ reason }) => reason === after ? Effect.sleep(Limits.retryMillis) : Effect.void),
    Effect.retry({ while: ({ reason }) => reason === after && now(member) < deadline })
  )
