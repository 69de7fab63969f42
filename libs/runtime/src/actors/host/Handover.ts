/** Brings actors to rest before their shard moves, or before their layer closes. */
import { Duration, Effect } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import type { Activation, Shard, Shared } from "./Activation.ts"

/** Closes a shard when none of its actors is busy. While it waits for a long handler, the other actors go on. */
export const closeShard = Effect.fnUntraced(function*({ now, wake }: Shared, shard: Shard, timeout: Duration.Input) {
  const busy = (): Array<Activation> => [...shard.activations.values()].filter(({ isBusy }) => isBusy)
  const set = (state: Shard["state"]): void => {
    if (shard.state !== "lost") shard.state = state
  }
  const closing = Effect.gen(function*() {
    while (true) {
      set("closed")
      const oldest = busy().reduce((time, { running }) => Math.min(time, running?.since ?? time), now())
      yield* Effect.timeoutOption(untilRest(busy()), Math.max(0, oldest + Limits.handoverMillis - now()))
      if (busy().length === 0) return
      for (const activation of shard.activations.values()) {
        if (activation.jobs.calls.length > 0) activation.slowCall = undefined
      }
      const slow = busy().flatMap((activation) => {
        const { running } = activation
        if (running === undefined || now() - running.since < Limits.handoverMillis) return []
        activation.slowCall = running.job.message.name
        return [{ activation, running }]
      })
      if (slow.length > 0) set("open")
      shard.activations.forEach(wake)
      while (true) {
        yield* Effect.sleep(Limits.restMillis)
        const ended = slow.filter(({ activation, running }) => activation.running !== running)
        if (ended.length === slow.length) break
        // A handler that still runs may wait for one of these calls.
        for (const { activation } of ended.filter(({ activation }) => activation.jobs.calls.length > 0)) {
          activation.slowCall = undefined
          wake(activation)
        }
      }
    }
  })
  if (busy().length > 0) yield* Effect.timeoutOption(closing, timeout)
  set("closed")
  yield* stop(busy(), Duration.min(Duration.fromInputUnsafe(timeout), Duration.millis(Limits.handoverMillis)))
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
