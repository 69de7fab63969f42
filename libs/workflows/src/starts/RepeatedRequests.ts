/**
 * Keeps repeated requests for a run from slowing that run down. Callers of a slow application time out and repeat, and each repeat
 * costs five calls of the store. Without a bound, a backlog feeds itself until no run ends any more.
 */
import { Cause, Deferred, Effect, Exit, Semaphore } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import { isOutage } from "@dkv/shards/base/Retries"

/** One wait for the result of a run, which later callers can share. */
interface Wait<A> {
  /** It is undefined if it holds only for the first caller. */
  readonly outcome: Deferred.Deferred<Exit.Exit<A> | undefined>
  isShared: boolean
}

/** The shared waits of one process, and its limit on reads of runs that exist already. */
export class RepeatedRequests<A> {
  private readonly waits = new Map<string, Wait<A>>()
  private readonly lookups = Semaphore.makeUnsafe(Limits.lookupsMax)
  private readonly isOwn: (result: A) => Effect.Effect<boolean>

  /** @param isOwn whether a result holds only for the caller that has waited for it. It is asked after the last caller has joined. */
  constructor(isOwn: (result: A) => Effect.Effect<boolean> = () => Effect.succeed(false)) {
    this.isOwn = isOwn
  }

  /** Runs `wait`, unless this process waits for that run already. Then it gets a copy of that result. */
  share(run: string, wait: Effect.Effect<A>): Effect.Effect<A> {
    return Effect.uninterruptibleMask((restore) => {
      const first = this.waits.get(run)
      if (first !== undefined) {
        first.isShared = true
        return restore(Effect.flatMap(
          Deferred.await(first.outcome),
          (exit) => exit === undefined ? this.share(run, wait) : Exit.map(exit, (result) => structuredClone(result))
        ))
      }
      const own: Wait<A> = { outcome: Deferred.makeUnsafe(), isShared: false }
      this.waits.set(run, own)
      return Effect.onExit(restore(wait), (exit) => {
        this.waits.delete(run)
        if (!own.isShared) return Effect.void
        const isOwn = Exit.isSuccess(exit)
          ? this.isOwn(exit.value)
          : Effect.succeed(!isOutage(Cause.squash(exit.cause)))
        return Effect.flatMap(isOwn, (isOwn) => Deferred.succeed(own.outcome, isOwn ? undefined : exit))
      })
    })
  }

  /** Reads a run that exists already. Few do so at a time, and the others wait here at no cost. */
  lookUp<B, E, R>(read: Effect.Effect<B, E, R>): Effect.Effect<B, E, R> {
    return this.lookups.withPermit(read)
  }
}
