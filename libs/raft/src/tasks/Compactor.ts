/**
 * Keeps the log short. After enough entries were applied, it makes the state durable and removes the entries that the
 * state covers. It keeps a tail for members that are slightly behind, and the entries that a peer which catches up
 * will need next (`LogPins`).
 *
 * The tail is limited in entries and in bytes. The core does not know the sizes of old entries. So while the log is too
 * large, the tail is halved.
 */
import { Periodic } from "@dkv/base"
import { Vitals } from "@dkv/telemetry"
import { Clock, Effect } from "effect"
import type { Applier } from "../apply/Applier.ts"
import type { LogIndex } from "../core/Entry.ts"
import * as Limits from "../Limits.ts"
import { LogStore } from "../LogStore.ts"
import type { Mailbox } from "../actor/Mailbox.ts"
import { now } from "../loop/NodeContext.ts"
import { StateMachine } from "../StateMachine.ts"
import type { StateMachineError } from "../StateMachine.ts"

/** The time between two checks while nothing is appended. */
const idleCheckMillis = 1000

/** The tail may take this much even if the log is shortened more often. */
const tailBytesMin = 1024 * 1024

export const run = Effect.fnUntraced(function*(options: {
  readonly applier: Applier
  readonly mailbox: Mailbox
  readonly trailingEntries: number
  readonly compactAfterBytes: number
  /** The entries after this index are kept. May be Infinity. Without `hasRoom`, peers must do without theirs. */
  readonly pinnedIndex: (hasRoom: boolean) => LogIndex
  /** An `Erasure` waits until the entries up to this index are gone. Pins still hold. */
  readonly erasedIndex: () => LogIndex
  /** Payload bytes appended so far. */
  readonly appendedBytes: () => number
  /**
   * The state machine could not make its state durable. Decides whether the member can continue. The log then stays as
   * it is.
   */
  readonly onFailure: (error: StateMachineError) => Effect.Effect<void, StateMachineError>
  /** Called before entries up to `index` are dropped. */
  readonly onCompact: (index: LogIndex) => void
}) {
  const { appendedBytes, applier, compactAfterBytes, mailbox, onCompact, onFailure, pinnedIndex, trailingEntries } =
    options
  const logStore = yield* LogStore
  const stateMachine = yield* StateMachine
  // The log that was found on start counts too. Otherwise it would grow while the member restarts often.
  let flushedBytes = appendedBytes() - (yield* logStore.sizeBytes)
  // One half is for the entries since the last flush, and one for the tail.
  const logBytesMax = 2 * Math.max(compactAfterBytes, tailBytesMin)
  // If only the process had stopped, the state that was found on start may still be in the system's memory only.
  let flushedIndex = 0
  let base = applier.base()
  let compactedIndex = 0
  const clock = yield* Clock.Clock
  let flushedAt = now({ clock })

  // Peers may make the log take half of the space that it has. The free space is measured only from time to time.
  let measured = { freeBytes: Infinity, logBytes: 0 }
  const hasRoom = Effect.zipWith(
    Vitals.read,
    logStore.sizeBytes,
    ({ diskFreeBytes: freeBytes = Infinity }, logBytes) => {
      if (freeBytes !== measured.freeBytes) measured = { freeBytes, logBytes }
      return logBytes <= (measured.freeBytes + measured.logBytes) / 2
    }
  )

  /** After a seal, the log can drop entries that it has kept at an earlier call. */
  const compactTo = Effect.fnUntraced(function*(wanted: LogIndex, isSealed = false) {
    const index = Math.min(wanted, pinnedIndex(yield* hasRoom))
    if (index <= compactedIndex && !isSealed) return
    compactedIndex = Math.max(compactedIndex, index)
    onCompact(compactedIndex)
    const { previousIndex } = yield* logStore.compact(index)
    mailbox.complete({ _tag: "Compacted", index: previousIndex })
  })

  let seenBytes: number | undefined
  return yield* Effect.forever(Effect.gen(function*() {
    const isIdle = seenBytes === appendedBytes()
    seenBytes = appendedBytes()
    yield* Periodic.pause(isIdle ? idleCheckMillis : Limits.compactCheckMillis)
    if (applier.base() !== base) {
      // A new state that replaced a damaged one may be older.
      base = applier.base()
      flushedIndex = base.index
    }
    const time = now({ clock })
    const erasedIndex = options.erasedIndex()
    const due = appendedBytes() - flushedBytes >= compactAfterBytes || time - flushedAt >= Limits.compactAfterMillis ||
      flushedIndex < erasedIndex
    const index = applier.head().index
    if (due && index !== flushedIndex) {
      flushedBytes = appendedBytes()
      flushedAt = time
      const isFlushed = yield* Effect.as(stateMachine.flush, true).pipe(
        Effect.catchTag("StateMachineError", (error) => Effect.as(onFailure(error), false))
      )
      if (applier.base() !== base) return
      if (isFlushed) flushedIndex = index
    }
    if (erasedIndex > 0) yield* compactTo(Math.min(flushedIndex, erasedIndex), true)
    let tail = trailingEntries
    yield* compactTo(flushedIndex - tail)
    while (tail > 0 && (yield* logStore.sizeBytes) > logBytesMax) {
      tail = Math.floor(tail / 2)
      yield* compactTo(flushedIndex - tail)
    }
  }))
})
