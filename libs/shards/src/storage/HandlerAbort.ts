/** Aborts a handler when its shard moves. A persisted message then stays for the next owner. */
import { type Cause, Effect, type Fiber } from "effect"
import { ClusterSchema } from "effect/cluster"
import * as Limits from "../base/Limits.ts"

/** An error would not end a handler: the workflow engine repeats what fails, also where it cannot be interrupted. */
export const interrupt = (fiber: Fiber.Fiber<unknown, unknown>): void =>
  fiber.interruptUnsafe(fiber.id, ClusterSchema.Abandon.annotation)

/** Ends the present fiber, even if it is uninterruptible. */
export const now: Effect.Effect<never> = Effect.withFiber((fiber) => {
  interrupt(fiber)
  return Effect.interruptible(Effect.never)
})

/** For a lock that was lost. The pause lets `Sharding` notice that first. */
export const afterLoss: Effect.Effect<never> = Effect.delay(now, Limits.lockCheckMillis)

export const isCause = ({ reasons }: Cause.Cause<unknown>): boolean =>
  reasons.some(({ annotations }) => annotations.has(ClusterSchema.Abandon.key))
