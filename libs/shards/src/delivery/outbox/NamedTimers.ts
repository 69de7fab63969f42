/** Timers that can be replaced, cancelled and repeated. Each is a delayed message, and the key of its name points to that message. */
import { Clock, Effect, Option } from "effect"
import { isDeepStrictEqual } from "node:util"
import { type Message, repeats, tag, type Timer } from "../../storage/encoding/Message.ts"
import type { Changes } from "../../storage/Changes.ts"
import type { Address } from "../../storage/Layout.ts"
import * as Records from "../../storage/Records.ts"
import type { Outgoing, Sender } from "./Sender.ts"
import * as CronExpressions from "../../base/time/CronExpressions.ts"
import * as Limits from "../../base/Limits.ts"

export interface Pointer {
  readonly requestId: string
  readonly deliverAt: number
  /** The key, without the prefix, that has listed its last failed tick. */
  readonly failed?: string | undefined
}

type Delayed = Outgoing & Pick<Pointer, "deliverAt">

/** Replaces the timer that the message names. One that repeats keeps its time if it is unchanged, so a program can set it at each start. */
export const set = Effect.fnUntraced(
  function*(sender: Sender, changes: Changes, delayed: Delayed): Effect.fn.Return<void> {
    const { name } = delayed.message.timer!
    changes.handler?.timersSinceClear?.add(sender.store.layout.timerName(delayed.address, name))
    const pointer = yield* read(sender, changes, delayed.address, name)
    if (pointer !== undefined) {
      if (repeats(delayed.message.timer) && (yield* isSet(sender, changes, pointer, delayed))) return
      remove(sender, changes, delayed.address, name, pointer)
    }
    write(sender, changes, delayed)
  }
)

/** Also removes a timer that is due, and has not run. */
export const cancel = (sender: Sender, changes: Changes, address: Address, name: string): Effect.Effect<void> =>
  Effect.map(
    read(sender, changes, address, name),
    (pointer) => pointer && remove(sender, changes, address, name, pointer)
  )

/** Ends a timer that is due, or sets it again. Returns false if it was replaced or cancelled meanwhile. */
export const fire = Effect.fnUntraced(
  function*(
    sender: Sender,
    changes: Changes,
    { envelope: { address, requestId } }: Records.Request,
    message: Message
  ): Effect.fn.Return<boolean> {
    const timer = message.timer!
    const pointer = yield* read(sender, changes, address, timer.name)
    if (pointer?.requestId !== requestId) return false
    const deliverAt = next(timer, pointer.deliverAt, yield* Clock.currentTimeMillis)
    if (deliverAt === undefined) changes.writes.set(sender.store.layout.timerName(address, timer.name), undefined)
    else {
      const tick = { ...message, timer: { id: requestId, ...timer } }
      write(sender, changes, { address, message: tick, deliverAt }, pointer.failed)
    }
    return true
  }
)

/** Notes where the tick of a repeating timer is listed as failed, after `fire`. Returns the same for the last one that has failed. */
export const noteFailure = (
  sender: Sender,
  changes: Changes,
  address: Address,
  name: string,
  failed: string
): Effect.Effect<string | undefined> =>
  Effect.map(read(sender, changes, address, name), (pointer) => {
    changes.writes.set(sender.store.layout.timerName(address, name), Records.encode({ ...pointer, failed }))
    return pointer?.failed
  })

/** Cancels all timers of an actor but those with these keys. Beyond a batch, it removes only their names, so `fire` drops them. */
export const cancelAll = Effect.fnUntraced(
  function*(sender: Sender, changes: Changes, address: Address, kept: ReadonlySet<string>): Effect.fn.Return<void> {
    const all = yield* changes.readBelow(sender.store.client, sender.store.layout.timerName(address, ""))
    let count = 0
    for (const [key, value] of all) {
      if (kept.has(key)) continue
      changes.writes.set(key, undefined)
      if (count++ < Limits.batchMax) removeMessage(sender, changes, address, Records.decode<Pointer>({ value }))
    }
  }
)

/** The first time after `last` and `now` at which a timer repeats. Times that were missed are skipped. */
export const next = ({ cron, everyMillis }: Timer, last: number, now: number): number | undefined => {
  const after = Math.max(last, now)
  if (cron !== undefined) return CronExpressions.next(cron, after)
  return everyMillis === undefined ? undefined : last + (Math.floor((after - last) / everyMillis) + 1) * everyMillis
}

/** Whether the same message waits or is due. An operator may have cancelled it, and the clock may have been set back. */
const isSet = Effect.fnUntraced(
  function*(
    { store: { client, layout } }: Sender,
    changes: Changes,
    pointer: Pointer,
    { address, deliverAt, message }: Delayed
  ) {
    if (pointer.deliverAt > deliverAt) return false
    const request = { requestId: pointer.requestId, address, tag }
    for (const key of [layout.timer(request, pointer.deliverAt), layout.pending(request)]) {
      const found = yield* changes.read(client, key)
      if (Option.isNone(found)) continue
      const stored = Records.decode<Records.Request>(found).envelope.payload as Message
      const tick = { ...message, timer: { ...message.timer, id: stored.timer?.id } }
      return isDeepStrictEqual(stored, JSON.parse(JSON.stringify(tick)))
    }
    return false
  }
)

const remove = (sender: Sender, changes: Changes, address: Address, name: string, pointer: Pointer): void => {
  changes.writes.set(sender.store.layout.timerName(address, name), undefined)
  removeMessage(sender, changes, address, pointer)
}

export const removeMessage = (
  { store: { layout } }: Sender,
  { writes }: Changes,
  address: Address,
  { deliverAt, requestId }: Pointer
): void => {
  const request = { requestId, address, tag }
  for (const key of [layout.request(request), layout.timer(request, deliverAt), layout.pending(request)]) {
    writes.set(key, undefined)
  }
}

const write = (sender: Sender, changes: Changes, delayed: Delayed, failed?: string): void => {
  const pointer: Pointer = { requestId: sender.write(changes, delayed).requestId, deliverAt: delayed.deliverAt, failed }
  changes.writes.set(
    sender.store.layout.timerName(delayed.address, delayed.message.timer!.name),
    Records.encode(pointer)
  )
}

const read = (
  { store }: Sender,
  changes: Changes,
  address: Address,
  name: string
): Effect.Effect<Pointer | undefined> =>
  Effect.map(
    changes.read(store.client, store.layout.timerName(address, name)),
    (found) => Option.isNone(found) ? undefined : Records.decode<Pointer>(found)
  )
