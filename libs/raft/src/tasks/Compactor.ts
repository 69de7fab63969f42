/**
 * Keeps the log short. After enough entries were applied, it makes the state durable and removes the entries that the
 * state covers. It keeps a tail for members that are slightly behind, and the entries that the receiver of a running
 * snapshot transfer will need next.
 */
import { Clock, Effect } from "effect"
import type { Applier } from "../apply/Applier.ts"
import type { LogIndex } from "../core/Entry.ts"
import * as Limits from "../Limits.ts"
import { LogStore } from "../LogStore.ts"
import type { Mailbox } from "../actor/Mailbox.ts"
import { now } from "../loop/NodeContext.ts"
import { StateMachine } from "../StateMachine.ts"
import type { StateMachineError } from "../StateMachine.ts"

export const run = Effect.fnUntraced(function*(options: {
  readonly applier: Applier
  readonly mailbox: Mailbox
  readonly trailingEntries: number
  readonly compactAfterBytes: number
  /** The lowest last index of the running snapshot transfers for which the log still has room, or Infinity. */
  readonly snapshotIndex: () => LogIndex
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
  const { appendedBytes, applier, compactAfterBytes, mailbox, onCompact, onFailure, snapshotIndex, trailingEntries } =
    options
  const logStore = yield* LogStore
  const stateMachine = yield* StateMachine
  let flushedBytes = appendedBytes()
  // If only the process had stopped, the state that was found on start may still be in the system's memory only.
  let flushedIndex = 0
  let base = applier.base()
  let compactedIndex = 0
  const clock = yield* Clock.Clock
  let flushedAt = now({ clock })

  return yield* Effect.forever(Effect.gen(function*() {
    yield* Effect.sleep(Limits.compactCheckMillis)
    if (applier.base() !== base) {
      // A new state that replaced a damaged one may be older.
      base = applier.base()
      flushedIndex = base.index
    }
    const time = now({ clock })
    const due = appendedBytes() - flushedBytes >= compactAfterBytes || time - flushedAt >= Limits.compactAfterMillis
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
    const compactable = Math.min(flushedIndex - trailingEntries, snapshotIndex())
    if (compactable <= compactedIndex) return
    compactedIndex = compactable
    onCompact(compactable)
    const { previousIndex } = yield* logStore.compact(compactable)
    mailbox.complete({ _tag: "Compacted", index: previousIndex })
  }))
})
