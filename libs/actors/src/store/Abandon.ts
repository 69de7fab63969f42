/** How a handler ends when its shard moves. A persisted message then stays for the next owner. */
import { type Cause, Effect } from "effect"
import { ClusterSchema } from "effect/cluster"
import * as Limits from "../Limits.ts"

/** Interrupts the handler. An error would not do: the workflow engine repeats what fails, also where it cannot be interrupted. */
export const now: Effect.Effect<never> = Effect.withFiber((fiber) => {
  fiber.interruptUnsafe(fiber.id, ClusterSchema.Abandon.annotation)
  return Effect.interruptible(Effect.never)
})

/** For a lock that was lost. The pause lets `Sharding` notice that first. */
export const afterLoss: Effect.Effect<never> = Effect.delay(now, Limits.lockCheckMillis)

export const isCause = ({ reasons }: Cause.Cause<unknown>): boolean =>
  reasons.some(({ annotations }) => annotations.has(ClusterSchema.Abandon.key))
