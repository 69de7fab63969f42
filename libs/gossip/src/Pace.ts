/** Keeps long work from blocking the process, and traffic within a rate. */
import { Monotonic } from "@dkv/base"
import { Effect } from "effect"
import type { Clock } from "effect"
import * as Limits from "./Limits.ts"

/** The paced work of all fibers on one clock, and so in one process. Mutable. */
interface Slice {
  spentMillis: number
  pausedUntil: number
}

const slices = new WeakMap<Clock.Clock, Slice>()

/** Visits all items. All such work pauses together after each slice of time, however many fibers do it. */
export const forEach = <A>(items: Iterable<A>, visit: (item: A) => void): Effect.Effect<void> =>
  Effect.clockWith((clock) => {
    if (!slices.has(clock)) slices.set(clock, { spentMillis: 0, pausedUntil: -Infinity })
    const slice = slices.get(clock)!
    const iterator = items[Symbol.iterator]()
    const go = (): Effect.Effect<void> => {
      let now = Monotonic.millis(clock)
      while (now >= slice.pausedUntil) {
        const next = iterator.next()
        if (next.done === true) return Effect.void
        visit(next.value)
        const before = now
        now = Monotonic.millis(clock)
        slice.spentMillis += now - before
        if (slice.spentMillis < Limits.sliceMillis) continue
        slice.spentMillis = 0
        slice.pausedUntil = now + Limits.pauseMillis
      }
      return Effect.flatMap(Effect.sleep(Limits.pauseMillis), go)
    }
    return go()
  })

/** One step of paced work. */
export const run = <A>(work: () => A): Effect.Effect<A> =>
  Effect.suspend(() => {
    let result: A
    return Effect.map(forEach([work], () => result = work()), () => result)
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
    return Math.max(0, this.paidUntil - Monotonic.millis(this.clock))
  }

  spend(tokens: number): void {
    this.paidUntil = Math.max(this.paidUntil, Monotonic.millis(this.clock) - 1000) + 1000 * tokens / this.perSecond
  }
}
