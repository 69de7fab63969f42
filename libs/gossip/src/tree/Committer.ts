/**
 * The actor that changes the tree. It takes all checked offers that wait, and stores them with one write and one sync.
 * It decides on each again, because a revocation or a newer value may have come while the signature was verified.
 */
import { Storage } from "@dkv/storage"
import { Cause, Clock, Deferred, Effect, Latch } from "effect"
import type { Scope } from "effect"
import { GossipError } from "../GossipError.ts"
import type { Rule } from "../grants/Rule.ts"
import type { Value } from "../grants/Value.ts"
import * as Limits from "../Limits.ts"
import * as Pace from "../Pace.ts"
import type { Content } from "./Content.ts"
import { Draft, store } from "./Draft.ts"
import type { Checked, Outcome } from "./Offer.ts"

export interface Committer {
  /** Succeeds when the offer is on disk. */
  readonly commit: (offer: Checked) => Effect.Effect<Outcome, GossipError>
  /** Fails when the storage has failed, or the scope has closed. */
  readonly stopped: Deferred.Deferred<never, GossipError>
}

interface Job {
  readonly offer: Checked
  readonly added: { readonly rules: Array<Rule>; readonly values: Array<Value> }
  readonly resume: (outcome: Effect.Effect<Outcome, GossipError>) => void
}

export const make = Effect.fnUntraced(function*(
  content: Content,
  onCommit: (keys: ReadonlyArray<string>, outcomes: ReadonlyArray<Outcome>) => Effect.Effect<void>
): Effect.fn.Return<Committer, never, Storage.Storage | Scope.Scope> {
  const storage = yield* Storage.Storage
  const clock = yield* Clock.Clock
  const hasWork = yield* Latch.make()
  const stopped = yield* Deferred.make<never, GossipError>()
  const { authority } = content
  /** Those of the running turn come first. */
  const jobs: Array<Job> = []

  const turn = Effect.gen(function*() {
    if (!content.needsReview) yield* hasWork.await
    // The offers of one batch of signatures arrive one after another.
    yield* Effect.yieldNow
    hasWork.closeUnsafe()
    const taken = [...jobs]
    const now = clock.currentTimeMillisUnsafe()
    const draft = new Draft()
    if (authority.isDue(now)) yield* content.settle(now, draft)
    yield* Pace.forEach(taken.filter(({ offer }) => offer.rules.length > 0), (job) => addRules(content, job, now))
    yield* content.settle(now, draft)
    yield* content.review(now, draft)
    const values: Array<Checked["values"][number] & { readonly job: Job }> = []
    for (const job of taken) for (const { hash, value } of job.offer.values) values.push({ job, hash, value })
    yield* Pace.forEach(values, ({ hash, job, value }) => {
      if (content.has(value.key, hash)) return
      const refused = content.put(value, hash, now, draft)
      if (refused === undefined) job.added.values.push(value)
      else job.offer.refused.set(value, refused)
    })
    yield* store(storage, draft)
    const outcomes = taken.map(({ added, offer: { origin, refused } }): Outcome => ({ added, origin, refused }))
    yield* onCommit(draft.keys, outcomes)
    jobs.splice(0, taken.length).forEach((job, at) => job.resume(Effect.succeed(outcomes[at]!)))
  })

  const stop = (message: string, cause?: Storage.StorageError) =>
    Effect.map(Deferred.fail(stopped, new GossipError({ reason: "Unavailable", message, cause })), () => {
      for (const { resume } of jobs.splice(0)) resume(Effect.fail(new GossipError({ reason: "Unknown", message })))
    })

  yield* Effect.addFinalizer(() => stop("the gossip member has stopped"))
  yield* Effect.forever(turn).pipe(
    Effect.catchCause((cause) => {
      const error = cause.reasons.find(Cause.isFailReason)?.error
      return stop(
        `gossip has stopped, because it cannot store changes (${error?.message ?? Cause.pretty(cause)}). ` +
          "Mend the cause. A member with Raft then goes on by itself, and an agent needs a restart",
        error
      )
    }),
    Effect.forkScoped
  )
  yield* Effect.sleep(Limits.expiryCheckMillis).pipe(
    Effect.map(() =>
      (content.hasEarlyReads || authority.isDue(clock.currentTimeMillisUnsafe())) && hasWork.openUnsafe()
    ),
    Effect.forever,
    Effect.forkScoped
  )

  const commit: Committer["commit"] = (offer) =>
    Effect.callback((resume) => {
      if (Deferred.isDoneUnsafe(stopped)) return resume(Deferred.await(stopped))
      jobs.push({ offer, added: { rules: [], values: [] }, resume })
      hasWork.openUnsafe()
    })
  return { commit, stopped }
})

/** Goes through the rules again while that helps, because a forged grant may have disturbed their order. */
const addRules = (content: Content, job: Job, now: number, rules = job.offer.rules): void => {
  const { authority } = content
  const left = rules.filter((rule) => {
    job.offer.refused.delete(rule)
    if (authority.isActive(rule)) return false
    const refused = authority.add(rule, now)
    if (refused === undefined) job.added.rules.push(rule)
    else job.offer.refused.set(rule, refused)
    return refused !== undefined
  })
  if (left.length > 0 && left.length < rules.length) addRules(content, job, now, left)
}
