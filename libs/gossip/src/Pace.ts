/** Keeps long work from blocking the process, and traffic within a rate. */
import { Effect } from "effect"
import type { Clock } from "effect"
import * as Limits from "./Limits.ts"

export const monotonicMillis = (clock: Clock.Clock): number => Number(clock.monotonicTimeNanosUnsafe()) / 1e6

/** Visits all items, and sleeps briefly after each slice of time. */
export const forEach = <A>(items: Iterable<A>, visit: (item: A) => void): Effect.Effect<void> =>
  Effect.clockWith((clock) => {
    const iterator = items[Symbol.iterator]()
    const slice = (): Effect.Effect<void> => {
      const end = monotonicMillis(clock) + Limits.sliceMillis
      for (let next = iterator.next(); next.done !== true; next = iterator.next()) {
        visit(next.value)
        if (monotonicMillis(clock) > end) return Effect.flatMap(Effect.sleep(1), slice)
      }
      return Effect.void
    }
    return slice()
  })

/** A token bucket that holds the tokens of one second, and can go into debt. Mutable. */
export class Rate {
  private readonly clock: Clock.Clock
  private readonly perSecond: number
  private paidUntil = -Infinity

  constructor(clock: Clock.Clock, perSecond: number) {
    this.clock = clock
    this.perSecond = perSecond
  }

  /** The time until the debt is paid; 0 without one. */
  get waitMillis(): number {
    return Math.max(0, this.paidUntil - monotonicMillis(this.clock))
  }

  spend(tokens: number): void {
    this.paidUntil = Math.max(this.paidUntil, monotonicMillis(this.clock) - 1000) + 1000 * tokens / this.perSecond
  }
}
