/** Events that have no run to wake. */
import { Clock, Effect, Option } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import { persistently } from "@dkv/shards/base/Retries"
import type { Address } from "@dkv/shards/storage/Layout"
import { clockOf } from "@dkv/shards/storage/Store"
import * as Format from "../journal/Format.ts"
import * as Undelivered from "../requests/Undelivered.ts"
import type { Loaded } from "./PassOutcomes.ts"

/** An event waits for its run, but not for ever. Then it is listed as failed, and so is one for a removed run at once. */
export const keepEvents = Effect.fnUntraced(function*({ journal, rows, shared, writer }: Loaded, address: Address) {
  const { client, layout } = shared.store
  if (journal.events.size + journal.unread.size === 0 && journal.head === undefined) return
  const isLate = Option.isSome(yield* persistently("read a workflow")(client.get(layout.removed(address))))
  const wall = yield* Clock.currentTimeMillis
  const now = (yield* clockOf(shared.store)).forRemovals()
  let wakeAt: number | undefined
  for (const event of [...journal.events.values(), ...journal.unread.all.filter(({ start }) => start === undefined)]) {
    // `sentAt` is too early if the clock of the sender had jumped back. The time in an id is not.
    const sentAt = Math.max(event.sentAt, Format.timeOf("id" in event ? event.id : event.requestId))
    const end = sentAt + Limits.earlyEventMillis
    if (!isLate && end > now) {
      // Alarms follow the wall clock. During a jump ahead, one at `end` would ring again and again.
      wakeAt = Math.min(wakeAt ?? Infinity, end > wall ? end : wall + Limits.clockJumpPauseMillis)
      continue
    }
    const { exit, name } = event
    const kind = "id" in event ? "repeated" : "single"
    const refusal = `the event "${name}" for a run of ${Format.nameOf(address)} was not delivered: ${reasonOf(isLate)}`
    const failed = Undelivered.isOfEngine(name)
      ? undefined
      : Undelivered.messageOf(shared, address, undefined, {
        name: "emit",
        input: { address, kind, name, exit, refusal }
      })
    writer.add({
      fill: (changes) => {
        if ("id" in event) rows.removeUnread(changes, event)
        else rows.removeEvent(changes, name)
        if (failed !== undefined) changes.writes.set(failed.key, failed.value)
      }
    })
  }
  yield* writer.commit((changes) => {
    const alarm = rows.setAlarm(changes, wakeAt)
    if (alarm !== undefined) rows.putHead(changes, { alarm })
    else changes.writes.set(layout.keyed(address, "head", ""), undefined)
  })
})

const reasonOf = (isLate: boolean): string =>
  isLate
    ? "that run has finished and was removed"
    : `that run has not started within ${Limits.earlyEventMillis / 86_400_000} days. Check the key that the sender uses`
