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
 * is removed anyway.
 */
export const leave = Effect.fnUntraced(function*(
  member: NodeContext,
  ask: Ask,
  wish: Extract<Change, { readonly _tag: "Leave" }>,
  timeoutMillis: number
): Effect.fn.Return<MemberId, MembershipError> {
  const deadline = now(member) + timeoutMillis
  const left = () => Math.max(deadline - now(member), 1)
  if (member.core.leader !== wish.id) return yield* ask(wish, timeoutMillis)
  const outcome = yield* Effect.result(ask({ _tag: "Transfer", to: "" }, timeoutMillis / 2))
  yield* outcome._tag === "Success"
    ? Effect.logInfo(`member ${wish.id} leaves the cluster; it transferred leadership to member ${outcome.success}`)
    : Effect.logInfo(`member ${wish.id} leaves the cluster as its leader: ${outcome.failure.message}`)
  return yield* Effect.suspend(() => ask(wish, left())).pipe(
    // A new leader accepts changes once it has committed an entry of its own term.
    Effect.tapError(({ reason }) => reason === "NotReady" ? Effect.sleep(Limits.retryMillis) : Effect.void),
    Effect.retry({ while: ({ reason }) => reason === "NotReady" && now(member) < deadline })
  )
})
