/** A process as a worker of one queue. All its `take`s share one lease, the watches, and one fiber that claims for them. */
import { Client, type ClientError, Lease, type Watch } from "@dkv/client"
import { Deferred, Effect, Exit, Fiber, Latch } from "effect"
import type { Duration, Scope } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import { isTemporary, persistently } from "@dkv/shards/base/Retries"
import * as Claims from "./Claims.ts"
import { Head } from "./Head.ts"
import type { Queue } from "./Keys.ts"

export interface Worker {
  /**
   * Waits for a claim, also while the cluster does not answer. Only the wait runs in `restore`, so an interrupt loses none. It is
   * interrupted when the worker or its client closes.
   */
  readonly next: (restore: Restore) => Effect.Effect<Claims.Claim, ClientError>
  readonly settle: (claim: Claims.Claim, outcome: Claims.Outcome) => Effect.Effect<void>
  /** Returns an element to its place, and does not count the attempt. */
  readonly release: (claim: Claims.Claim) => Effect.Effect<void>
}

export type Restore = <A, E>(effect: Effect.Effect<A, E>) => Effect.Effect<A, E>

type Taker = Deferred.Deferred<Claims.Claim, ClientError>

/** `hold` keeps this worker from being closed as idle. */
export const make = Effect.fnUntraced(function*(
  queue: Queue,
  leaseTtl: Duration.Input,
  hold: Effect.Effect<unknown, never, Scope.Scope>
): Effect.fn.Return<Worker, never, Scope.Scope> {
  const { client, keys } = queue
  const scope = yield* Effect.scope
  const head = new Head(queue)
  const takers = new Set<Taker>()
  const hasTakers = Latch.makeUnsafe(false)

  const settle: Worker["settle"] = Effect.fnUntraced(function*(claim, outcome) {
    let isUnknown = false
    const attempt = Effect.tapError(
      Claims.settle(queue, claim, outcome),
      ({ reason }) => Effect.sync(() => isUnknown ||= reason === "Unknown")
    )
    const element = `the element ${claim.place.id} of the queue ${keys.name}`
    const write = Effect.flatMap(
      persistently(`store the outcome of ${element}`)(attempt),
      (wasHeld) =>
        wasHeld || isUnknown
          ? Effect.void
          : Effect.logWarning(
            `the outcome of ${element} is dropped: this process lost its lease, and the element returned`
          )
    )
    const writing = yield* Effect.forkIn(Effect.scoped(Effect.andThen(hold, write)), scope)
    yield* Effect.timeoutOption(Fiber.join(writing), Limits.queueOutcomeMillis)
  })

  const release: Worker["release"] = (claim) => settle(claim, Claims.returned(keys, claim.place))

  const dispatch = Effect.fnUntraced(function*(lease: number) {
    yield* hasTakers.await
    yield* head.due
    if (takers.size === 0) return void hasTakers.closeUnsafe()
    const unwanted: Array<Claims.Claim> = []
    for (const claim of yield* head.claim(lease, Math.min(takers.size, Limits.batchMax), repeating)) {
      const [taker] = takers
      if (taker === undefined) unwanted.push(claim)
      else {
        takers.delete(taker)
        Deferred.doneUnsafe(taker, Exit.succeed(claim))
      }
    }
    yield* Effect.forEach(unwanted, release, { concurrency: "unbounded", discard: true })
  })

  const endTakers = (end: Effect.Effect<never, ClientError>): void => {
    const ended = [...takers]
    takers.clear()
    for (const taker of ended) Deferred.doneUnsafe(taker, end)
  }

  /** The takers get a failure that waiting does not mend, such as a missing permission or a full store. */
  const repeating = <A, R>(step: Effect.Effect<A, ClientError | Watch.Compacted, R>) =>
    persistently(`take from the queue ${keys.name}`)(Effect.tapError(step, (error) =>
      Effect.sync(() => {
        if (error._tag === "ClientError" && !isTemporary(error)) endTakers(Effect.fail(error))
      })))

  /** Returns why the lease is over. */
  const serve = Effect.gen(function*() {
    const lease = yield* Effect.provideService(Lease.make({ ttl: leaseTtl }), Client.Client, client)
    yield* Claims.register(queue, lease.id)
    const dispatching = Effect.catchTag(Effect.forever(dispatch(lease.id)), "LeaseLost", Effect.succeed)
    yield* Effect.forkScoped(repeating(head.watch))
    yield* Effect.forkScoped(repeating(Claims.recover(queue)))
    return yield* Effect.raceFirst(repeating(dispatching), Effect.flip(lease.lost))
  }).pipe(Effect.scoped)

  const serving = yield* repeating(serve).pipe(
    Effect.flatMap(({ message }) => Effect.logWarning(`the queue ${keys.name} takes a new lease: ${message}`)),
    Effect.forever,
    Effect.forkScoped
  )
  // That fiber ends when this worker or its client closes.
  serving.addObserver(() => endTakers(Effect.interrupt))

  const next: Worker["next"] = (restore) =>
    Effect.suspend(() => {
      if (serving.pollUnsafe() !== undefined) return Effect.interrupt
      const taker: Taker = Deferred.makeUnsafe()
      takers.add(taker)
      hasTakers.openUnsafe()
      return Effect.onInterrupt(
        restore(Deferred.await(taker)),
        () =>
          takers.delete(taker)
            ? Effect.void
            : Effect.matchEffect(Deferred.await(taker), { onSuccess: release, onFailure: () => Effect.void })
      )
    })

  return { next, settle, release }
})
