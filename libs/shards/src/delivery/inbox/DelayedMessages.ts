/**
 * The delayed messages of one shard. They stay in the store in the order of their times, and only the earliest time is in memory.
 * When a message is due, a commit moves it into the inbox.
 */
import { Client, Transaction } from "@dkv/client"
import { Signal } from "@dkv/protocol"
import { Clock, Effect, type Semaphore } from "effect"
import * as Limits from "../../base/Limits.ts"
import { persistently } from "../../base/Retries.ts"
import type { Holds } from "../../placement/Holds.ts"
import { Changes } from "../../storage/Changes.ts"
import type { Commits } from "../../storage/Commits.ts"
import * as Layout from "../../storage/Layout.ts"
import * as Records from "../../storage/Records.ts"
import type { Store } from "../../storage/Store.ts"
import * as RuntimeClock from "../../base/time/RuntimeClock.ts"
import { ranks } from "../../storage/space/Thresholds.ts"

export class DelayedMessages {
  /** No timer is due before this time. */
  private earliest = 0
  private readonly moved = new Signal()

  add(millis: number): void {
    if (!(millis < this.earliest)) return
    this.earliest = millis
    this.moved.raise()
  }

  /** @param moving is shared by all shards. It has a permit for each message that may be on its way. */
  run(store: Store, commits: Commits, shard: string, moving: Semaphore.Semaphore, holds: Holds): Effect.Effect<never> {
    let limit: number = Limits.movedTimersMin
    const step = Effect.flatMap(Clock.currentTimeMillis, (now) => {
      if (holds.isHeld()) return holds.untilTimersRun
      if (this.earliest === Infinity) return this.moved.wait
      if (this.earliest > now) return Effect.raceFirst(this.moved.wait, RuntimeClock.sleepUntil(this.earliest))
      this.earliest = Infinity
      const move = moving.withPermits(limit)(deliver(store, commits, shard, now, limit))
      return Effect.map(persistently("deliver delayed messages")(move), ({ left, next }) => {
        limit = Math.min(Math.max(left, Limits.movedTimersMin), Limits.batchMax)
        this.earliest = Math.min(this.earliest, next)
      })
    })
    return Effect.forever(step)
  }
}

/** Moves some of the messages that are due. Returns how many of those are left, and the time of the next one. */
const deliver = Effect.fnUntraced(
  function*({ client, layout }: Store, commits: Commits, shard: string, now: number, limit: number) {
    const prefix = layout.timers(shard)
    const end = prefix + Layout.timePart(Math.floor(now) + 1)
    const read = yield* client.transact({
      then: {
        // Times are digits, and ":" follows them.
        later: Transaction.page({ from: end, to: `${prefix}:`, limit: 1, keysOnly: true }),
        due: Transaction.page({ from: prefix, to: end, limit, count: true })
      }
    })
    if (!read.succeeded) return { left: 0, next: now }
    const { due, later } = read.results
    const changes = new Changes()
    // An undo may wait for one of them, and a move adds only history.
    changes.rank = ranks.undo
    let bytes = 0
    const moved = due.kvs.filter(({ value }, at) => (bytes += value.length) <= Limits.recordBytesMax || at === 0)
    for (const stored of moved) {
      const [key, record] = [Client.keyText(stored.key), Records.decodePending(stored)]
      changes.expected.set(key, stored.modRevision)
      changes.writes.set(key, undefined)
      if (record === undefined) yield* Effect.logWarning(`the key ${key} is no message, and is deleted`)
      else changes.writes.set(layout.pending(record.envelope), stored.value)
    }
    const hasConflict = changes.hasWrites && (yield* commits.commit(changes, shard).pipe(
      Effect.as(false),
      Effect.catchIf(({ reason }) => reason === "Conflict", () => Effect.succeed(true))
    ))
    const left = due.count! - (hasConflict ? 0 : moved.length)
    if (left > 0) return { left, next: now }
    return {
      left,
      next: later.kvs.length === 0 ? Infinity : Layout.timeOf(Client.keyText(later.kvs[0]!.key)) || Infinity
    }
  }
)
