/**
 * Writes what the core orders to the log, in order, with one sync for everything that has queued up meanwhile. A
 * completion carries the number of its write, because the same index and term may be written twice (ABA).
 *
 * A failed write stops the member and is never repeated: fsync may have dropped the pages, and may report success the
 * next time.
 */
import { Monotonic } from "@dkv/base"
import { Clock, Effect } from "effect"
import type { LogStoreError, LogWrite } from "../LogStore.ts"
import { LogStore } from "../LogStore.ts"
import type { Mailbox } from "../actor/Mailbox.ts"
import * as Wakeup from "../actor/Wakeup.ts"
import { SyncTimes } from "./SyncTimes.ts"

export interface LogWriter {
  /** Queues changes. Once write number `number` is durable, all before it are too. */
  readonly orderUnsafe: (writes: ReadonlyArray<LogWrite>, number: number) => void
  /** Calls `done` once everything that was queued before is durable. */
  readonly afterUnsafe: (done: () => void) => void
  readonly times: SyncTimes
  /** The actor. */
  readonly run: Effect.Effect<never, LogStoreError>
}

export const make = Effect.fnUntraced(function*(mailbox: Mailbox) {
  const logStore = yield* LogStore
  const wakeup = yield* Wakeup.make
  const clock = yield* Clock.Clock
  const times = new SyncTimes()
  let queue: Array<LogWrite> = []
  let waiting: Array<() => void> = []
  let ordered = 0
  const write = (writes: ReadonlyArray<LogWrite>, number: number) => {
    times.begin(Monotonic.millis(clock))
    return Effect.map(logStore.write(writes), () => {
      times.end(Monotonic.millis(clock))
      mailbox.complete({ _tag: "Written", number })
    })
  }
  const writeQueued = Effect.suspend(() => {
    const writes = queue
    const number = ordered
    const done = waiting
    queue = []
    waiting = []
    const written = writes.length === 0 ? Effect.void : write(writes, number)
    return done.length === 0 ? written : Effect.map(written, () => done.forEach((call) => call()))
  })
  const logWriter: LogWriter = {
    orderUnsafe: (writes, number) => {
      for (const write of writes) queue.push(write)
      ordered = number
      wakeup.ringUnsafe()
    },
    afterUnsafe: (done) => {
      waiting.push(done)
      wakeup.ringUnsafe()
    },
    times,
    run: Effect.forever(Effect.andThen(wakeup.wait, writeQueued))
  }
  return logWriter
})
