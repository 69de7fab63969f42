/**
 * Removes deleted data from the files of this member. Besides the state, two places have copies of it: the answers that sessions
 * keep, and the log. Each member does this by itself, because it changes the result of no command.
 */
import { Cause, Effect, Exit, Fiber, Schedule, type Scope, Semaphore } from "effect"
import type { Applier } from "../apply/Applier.ts"
import type { LogIndex } from "../core/Entry.ts"
import * as Limits from "../Limits.ts"
import { LogStore, type Sealed } from "../LogStore.ts"
import { RaftError } from "../RaftError.ts"
import type { Options } from "../RaftService.ts"
import { StateMachine } from "../StateMachine.ts"

export interface Erasure {
  /** The `Compactor` keeps no tail up to this index. 0 while no erasure waits for it. */
  readonly index: () => LogIndex
  /** Erases what the entries that are applied now have deleted. It ends with the scope `actors`. */
  readonly run: Effect.Effect<void, RaftError>
}

export const make = Effect.fnUntraced(function*(
  applier: Applier,
  { eraseOther = Effect.void }: Pick<Options, "eraseOther">,
  actors: Scope.Scope
): Effect.fn.Return<Erasure, never, LogStore | StateMachine> {
  const logStore = yield* LogStore
  const stateMachine = yield* StateMachine
  const oneAtATime = yield* Semaphore.make(1)
  let index = 0

  const unsealed = Effect.sync((): Sealed => {
    const last = applier.head().index
    return { index: last, isGone: Effect.map(logStore.read(last, last, 0), (entries) => entries.length === 0) }
  })

  const steps = Effect.gen(function*() {
    // The log is sealed first and removed last, so that the other members have its entries by then.
    const sealed = yield* logStore.seal ?? unsealed
    yield* applier.forgetAnswers
    yield* stateMachine.erase ?? Effect.void
    index = sealed.index
    const schedule = Schedule.spaced(Limits.compactCheckMillis)
    yield* Effect.repeat(sealed.isGone, { until: (isGone) => isGone, schedule })
    yield* eraseOther
  }).pipe(
    Effect.ensuring(Effect.sync(() => void (index = 0))),
    Effect.mapError(({ message }) => new RaftError({ reason: "Unknown", message })),
    oneAtATime.withPermit
  )

  const run = Effect.flatMap(
    Effect.acquireUseRelease(Effect.forkIn(steps, actors), Fiber.await, Fiber.interrupt),
    (exit) =>
      Exit.isFailure(exit) && Cause.hasInterruptsOnly(exit.cause)
        ? Effect.fail(new RaftError({ reason: "Stopped", message: "the member has stopped during the erasure" }))
        : exit
  )
  return { index: () => index, run }
})
