/** Queues the events that repeat. Each one has a key beside the journal of its run, until a wait moves it into its entry. */
import * as Values from "../large/Values.ts"
import * as Exits from "../journal/Exits.ts"
import * as Uploads from "../large/Uploads.ts"
import { type ClientError, Transaction } from "@dkv/client"
import { Clock, Data, Effect, Option } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import { untilAnswered } from "@dkv/shards/base/Retries"
import * as Changes from "@dkv/shards/storage/Changes"
import { orPersistenceError } from "@dkv/shards/storage/Commits"
import type { Address, Layout } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import type { Store } from "@dkv/shards/storage/Store"
import * as Format from "../journal/Format.ts"
import { type Access, joinOrAttempt, startsInCommit } from "./RunRequests.ts"
import * as IdempotencyReceipts from "./IdempotencyReceipts.ts"

/** Nothing was stored. */
export class Refused extends Data.TaggedError("Refused")<{
  readonly reason: "Ended" | "Duplicate" | "Full" | "TooLarge"
  readonly message: string
}> {}

export interface Sent extends Pick<Format.Event, "name" | "exit">, IdempotencyReceipts.Keyed {}

/** Within a transaction, it joins that. `address` counts only while the run has not started. */
export const send = Effect.fnUntraced(function*(access: Access, address: Address, sent: Sent) {
  const { nextId, store } = access
  // The id comes before any read, so the events of one commit keep the order of their calls.
  const event = yield* make(nextId(), address, sent)
  while (true) {
    const found = yield* look(store, address, event)
    const receipt = yield* orPersistenceError(IdempotencyReceipts.read(store, address, event.name, sent))
    if (receipt.exists) return
    if (found.hasEnded) return yield* ended(address, event)
    yield* checkCapacity(address, event, found.count)
    const fill = (changes: Changes.Changes): void => {
      add(store.layout, changes, found.address, event)
      receipt.put(changes, event.id)
    }
    if (yield* Uploads.before(access, found.address, [event.exit.large], joinOrAttempt(access, fill))) return
  }
})

/** `moreBytes` are stored with the event, and count for its limits. */
export const make = Effect.fnUntraced(
  function*(
    id: string,
    address: Address,
    { exit: given, name }: Sent,
    moreBytes = 0
  ): Effect.fn.Return<Format.Queued, Refused> {
    const exit = Exits.packed(given, Limits.inlineBytesMax - moreBytes)
    const bytes = Buffer.byteLength(JSON.stringify([name, exit])) + moreBytes + (exit.large?.bytes ?? 0)
    const excess = exit._tag === "Success"
      ? Values.excessOf(exit.large?.bytes ?? 0, "it", "send")
      : Exits.excessOf(exit, "that event")
    const event: Format.Queued = { id, name, exit, bytes, sentAt: yield* Clock.currentTimeMillis }
    return excess === undefined ? event : yield* refusal("TooLarge", address, event, excess)
  }
)

export const checkCapacity = (address: Address, event: Format.Queued, count: number): Effect.Effect<void, Refused> => {
  const limit = Limits.unreadEvents[classOf(event)]!
  return count < limit.countMax ? Effect.void : Effect.fail(refusal("Full", address, event, tooMany(limit)))
}

export const ended = (address: Address, event: Pick<Sent, "name">): Refused =>
  refusal("Ended", address, event, "that run has finished. Give the event to start, or start a run with another key")

export const refusal = (
  reason: Refused["reason"],
  address: Address,
  { name }: Pick<Sent, "name">,
  why: string
): Refused =>
  new Refused({ reason, message: `the event "${name}" for a run of ${Format.nameOf(address)} was not stored: ${why}` })

/** Stores the event, and a message for the owner. A runner of layout 2 takes that for a plain wake-up. */
export const add = (
  layout: Layout,
  changes: Changes.Changes,
  address: Address,
  event: Format.Queued,
  messageId: string = event.id
): void => {
  const row: Format.Row = { ...Format.row(messageId, address, "resume", undefined, {}), isSingle: true, queued: event }
  put(layout, changes, address, event)
  changes.writes.set(layout.pending(row.envelope), Records.encode(row))
}

export const put = (layout: Layout, { writes }: Changes.Changes, address: Address, event: Format.Queued): void =>
  void writes.set(
    keyOf(layout, address, event),
    Records.encode({ ...Format.row(event.id, address, Format.queuedTag, nameOf(event), null), queued: event })
  )

export const keyOf = (layout: Layout, address: Address, event: Format.Queued): string =>
  layout.keyed(address, Format.queuedTag, nameOf(event))

/** A key begins with the class of its size. So a count limits the bytes too. */
const classOf = ({ bytes }: Pick<Format.Queued, "bytes">): number =>
  Limits.unreadEvents.findIndex(({ bytesMax }) => bytes <= bytesMax)

const nameOf = (event: Format.Queued): string => `${classOf(event)}-${event.id}`

/** The run as a sender finds it. `count` has the unread events of the same size, and `requests` the starts that wait. */
export const look = Effect.fnUntraced(
  function*({ client, layout }: Store, address: Address, event: Pick<Format.Queued, "bytes">) {
    const transaction = yield* Changes.current
    if (transaction?.handler !== undefined) transaction.handler.hasSent = true
    const patient = <A>(read: Effect.Effect<A, ClientError>) => transaction === undefined ? read : untilAnswered(read)
    const read = yield* patient(client.transact({
      then: {
        start: Transaction.get(layout.keyed(address, "run", "")),
        removed: Transaction.get(layout.removed(address)),
        count: Transaction.count({ prefix: layout.keyed(address, Format.queuedTag, `${classOf(event)}-`) }),
        requests: Transaction.count({ prefix: layout.startRequests(address) })
      }
    }))
    if (!read.succeeded) return yield* Effect.die("a transaction without conditions has failed")
    const { count, removed, requests, start: stored } = read.results
    const row = Option.getOrUndefined(Option.map(stored, Records.decode<Format.Row>))
    const start = row?.envelope
    const reply = start && Option.getOrUndefined(yield* patient(client.get(layout.replies(start.requestId))))
    const replies = reply && Records.decode<Format.Replaced>(reply)
    const isOver = start === undefined ? Option.isSome(removed) : Format.endOf(row, replies).result?._tag === "Complete"
    const hasNext = requests > 0 || replies?.replaced !== undefined ||
      (yield* startsInCommit(layout, address, start !== undefined))
    const isRunning = start !== undefined && !isOver
    return { address: start?.address ?? address, count, requests, isRunning, hasEnded: isOver && !hasNext }
  },
  orPersistenceError
)

const tooMany = ({ bytesMax, countMax }: (typeof Limits.unreadEvents)[number]): string =>
  `that run has ${countMax} unread events of up to ${bytesMax} bytes, which is the limit. It can be sent when that run has taken some`
