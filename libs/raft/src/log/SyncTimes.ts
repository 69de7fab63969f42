/** How long the writes of the log take, each with its sync. Mutable; part of `LogWriter`. */
import { Durations } from "@dkv/telemetry"
import * as Limits from "../Limits.ts"

export class SyncTimes {
  readonly durations: Durations = new Durations()
  private begunAt: number | undefined
  private window = 0
  /** The longest time in the present window, and in the one before. */
  private present = 0
  private former = 0

  begin(now: number): void {
    this.begunAt = now
  }

  end(now: number): void {
    const millis = now - (this.begunAt ?? now)
    this.begunAt = undefined
    this.durations.add(millis)
    this.slide(now)
    this.present = Math.max(this.present, millis)
  }

  /** The longest recent write. One that hangs counts with its time so far. */
  slowestMillis(now: number): number {
    this.slide(now)
    return Math.max(this.present, this.former, now - (this.begunAt ?? now))
  }

  private slide(now: number): void {
    const window = Math.floor(now / Limits.slowestSyncMillis)
    if (window === this.window) return
    this.former = window === this.window + 1 ? this.present : 0
    this.present = 0
    this.window = window
  }
}
