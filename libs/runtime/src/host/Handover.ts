/** Brings actors to rest before their shard moves, or before their layer closes. */
import { Effect } from "effect"
import type { Duration } from "effect"
import * as Limits from "../Limits.ts"
import type { Activation, Shard, Shared } from "./Activation.ts"

/** Closes a shard when none of its actors is busy. While it waits for a long handler, the other actors go on. */
export const closeShard = Effect.fnUntraced(function*({ wake }: Shared, shard: Shard, timeout: Duration.Input) {
  const busy = (): Array<Activation> => [...shard.activations.values()].filter(({ isBusy }) => isBusy)
  const set = (state: Shard["state"]): void => {
    if (shard.state !== "lost") shard.state = state
  }
  const closing = Effect.gen(function*() {
    while (true) {
      set("closed")
      yield* Effect.timeoutOption(untilRest(busy()), Limits.handoverMillis)
      const slow = busy()
      if (slow.length === 0) return
      for (const activation of slow) activation.isLeaving = true
      set("open")
      shard.activations.forEach(wake)
      yield* untilRest(slow)
    }
  })
  if (busy().length > 0) yield* Effect.timeoutOption(closing, timeout)
  set("closed")
  yield* stop(busy(), 0)
})

/** Interrupts the handlers that have not ended in time, and waits briefly for their finalizers. */
export const stop = Effect.fnUntraced(function*(all: ReadonlyArray<Activation>, timeout: Duration.Input) {
  if (!all.some(({ isBusy }) => isBusy)) return
  yield* Effect.timeoutOption(untilRest(all), timeout)
  for (const activation of all) activation.interrupt()
  yield* Effect.timeoutOption(untilRest(all), Limits.leaseMillis)
})

const untilRest = (all: ReadonlyArray<Activation>): Effect.Effect<void> =>
  Effect.suspend(() => {
    const busy = all.filter(({ isBusy }) => isBusy)
    return busy.length === 0 ? Effect.void : Effect.delay(untilRest(busy), Limits.restMillis)
  })
