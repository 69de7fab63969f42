/**
 * How many runs of each type retention removes at once. All other writes wait behind those, and their cost varies a lot:
 *
 *     After a restart, a member has no keys in memory, and reads its disk for each run. 2048 removals then take longer than a lease.
 *
 * So the number begins small, and grows only while removals are quick. A busy cluster is slow at everything, and retention has to
 * keep pace there too. So the time that a removal may take follows that of the read before it.
 */
import * as Limits from "../base/Limits.ts"

/** Mutable. */
export class Window {
  size: number = Limits.removedMin

  onRemoved(count: number, millis: number, readMillis: number): void {
    if (millis > Limits.removalMillis + Limits.removalReads * readMillis) {
      this.size = Math.max(this.size / 2, Limits.removedMin)
    } else if (count >= this.size) this.size = Math.min(2 * this.size, Limits.removedMax)
  }

  onFailure(): void {
    this.size = Limits.removedMin
  }
}
