/**
 * The room of one kind of writer in the store. It looks at the size of the store from time to time, and counts its own writes in
 * between. A look does not show the writes that are on their way:
 *
 *     200 kB are left, and 32 handlers each want 100 kB. Each looks before the first one commits, and all of them would write.
 *
 * So the writes of the last second count too. They only make a writer wait, because the store may have counted them already.
 */
import { Monotonic } from "@dkv/protocol"
import { Effect, Exit, Fiber, FiberSet } from "effect"
import type { Scope } from "effect"
import * as Limits from "../../base/Limits.ts"
import type { Store } from "../../storage/Store.ts"

/** Whether a message of this size may be stored. */
export type Admit = (bytes: number) => Effect.Effect<boolean>

export interface Room {
  /** False also while it has to look at the store again. */
  readonly isFree: () => boolean
  /** Whether a write has just had to wait, or was refused. */
  readonly isShort: () => boolean
  readonly spend: (bytes: number) => void
  readonly admit: Admit
}

/** The last write of a room may go beyond it, but must leave this share of the reserve. */
const shareMin = 1 / 16

/** The room of a writer that must leave this share of the reserve free. */
export const leaving = Effect.fnUntraced(
  function*({ client }: Pick<Store, "client">, share: number): Effect.fn.Return<Room, never, Scope.Scope> {
    const now = yield* Monotonic.reader
    const fork = yield* FiberSet.makeRuntime<never>()
    const recent = new Recent()
    let seen = { free: 0, reserve: 0, at: -Infinity }
    /** What this process may write before it looks again. Other processes write too, so it is a part of the room. */
    let credit = 0
    let shortAt = -Infinity
    /** The largest write that waits for the next look, and for the last one. Smaller ones wait too, or it might never fit. */
    let largest = { next: 0, last: 0 }
    let looking: Fiber.Fiber<void> | undefined

    const look = client.status.pipe(
      Effect.timeout(Limits.tickMillis),
      // The write itself reports an outage.
      Effect.orElseSucceed(() => ({ spaceBytes: 0, spaceBytesMax: 0 })),
      Effect.map(({ spaceBytes = 0, spaceBytesMax: max = 0 }) => {
        seen = { free: max === 0 ? Infinity : max - spaceBytes, reserve: reserveOf(max), at: now() }
        recent.onLook(seen.at)
        largest = { next: 0, last: largest.next }
        credit = (seen.free - recent.bytes - share * seen.reserve) / 8
      })
    )
    const lookOnce = (how: Effect.Effect<void>): Fiber.Fiber<void> =>
      looking = looking === undefined || looking.pollUnsafe() !== undefined ? fork(how) : looking

    const isStale = (): boolean => now() - seen.at > Limits.tickMillis
    const fits = (bytes: number, free: number): boolean =>
      free > share * seen.reserve && free - costOf(bytes) >= shareMin * seen.reserve
    const spend = (bytes: number): void => {
      if (isStale()) lookOnce(look)
      credit -= costOf(bytes)
      recent.add(costOf(bytes), now())
    }
    const admit: Admit = (bytes) =>
      Effect.suspend(() => {
        const fitsBesideRecent = fits(Math.max(bytes, largest.next, largest.last), seen.free - recent.bytes)
        if (credit > 0 && fitsBesideRecent) {
          spend(bytes)
          return Effect.succeed(true)
        }
        const isShort = !isStale() && !fitsBesideRecent
        if (isShort) shortAt = now()
        if (isShort && !fits(bytes, seen.free)) return Effect.succeed(false)
        if (isShort) largest.next = Math.max(largest.next, bytes)
        const next = isShort ? Effect.delay(look, Limits.tickMillis / 10) : look
        // A queue may outlast the scope of its layer. Then only the store refuses.
        return Effect.flatMap(
          Fiber.await(lookOnce(next)),
          (exit) => Exit.hasInterrupts(exit) ? Effect.succeed(true) : Effect.andThen(exit, admit(bytes))
        )
      })
    return { admit, isFree: () => credit > 0, isShort: () => now() - shortAt < 2 * Limits.fullRetryMillis, spend }
  }
)

/** Mutable. The bytes that were written since the last look, and for a second or two before it. */
class Recent {
  bytes = 0
  private readonly seconds: Array<{ readonly firstAt: number; lastAt: number; bytes: number }> = []

  add(bytes: number, now: number): void {
    if (now - (this.seconds.at(-1)?.firstAt ?? -Infinity) >= Limits.tickMillis) {
      this.seconds.push({ firstAt: now, lastAt: now, bytes: 0 })
    }
    const second = this.seconds.at(-1)!
    second.lastAt = now
    second.bytes += bytes
    this.bytes += bytes
  }

  onLook(now: number): void {
    while (now - (this.seconds[0]?.lastAt ?? Infinity) >= Limits.tickMillis) this.bytes -= this.seconds.shift()!.bytes
  }
}

/** The store counts a value twice until it is compacted. */
const costOf = (bytes: number): number => 2 * bytes

const reserveOf = (bytesMax: number): number => Math.min(bytesMax / 8, Limits.reserveBytesMax)
