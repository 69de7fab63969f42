/**
 * How much retention removes at once, and how long it rests afterwards. All other writes wait behind a removal, and its cost varies a lot:
 *
 *     After a restart, a member has no keys in memory, and reads its disk for each run. 2048 removals then take longer than a lease.
 *
 * So the number begins small, and grows only while removals are quick. A busy cluster is slow at everything, and retention has to
 * keep pace there too. So a removal may take longer after a slow read, and on a disk that is slow even for the smallest one.
 */
import { Effect } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import * as RuntimeClock from "@dkv/shards/base/time/RuntimeClock"

/** In a backlog, retention pauses after each removal. The pause is the time of that removal times this factor, up to the maximum. */
const removalPauseFactor = 2
const removalPauseMillisMax = 2000

/** A removal is slow if it takes `removalMillis + removalReads * readMillis` longer than the smallest one. */
const removalMillis = 20
const removalReads = 4

/** The size of the next removal, and the pause before it. */
export class RemovalPacing {
  size: number = Limits.removedMin
  private pauseMillis = 0
  /** What the smallest removal takes at present. */
  private leastMillis = 0

  /** Leaves most of the time to callers, and to a member that catches up. Run it between two pages of a backlog. */
  readonly rest: Effect.Effect<void> = Effect.suspend(() => {
    const millis = Math.min(this.pauseMillis, removalPauseMillisMax)
    this.pauseMillis = 0
    return millis > 0 ? RuntimeClock.unskipped(Effect.sleep(millis)) : Effect.void
  })

  onRemoved(count: number, millis: number, readMillis: number): void {
    // Any call would have waited as long as the read.
    this.pauseMillis = Math.max(this.pauseMillis, removalPauseFactor * (millis - readMillis))
    if (count > 0 && (count <= Limits.removedMin || millis < this.leastMillis)) this.leastMillis = millis
    if (millis > this.leastMillis + removalMillis + removalReads * readMillis) {
      this.size = Math.max(this.size / 2, Limits.removedMin)
    } else if (count >= this.size) this.size = Math.min(2 * this.size, Limits.removedMax)
  }

  onFailure(): void {
    this.size = Limits.removedMin
  }
}
