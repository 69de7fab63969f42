/** Adds elements, and removes those that have ended. Any process can do so, without a lease. */
import { Client, type ClientError, Transaction } from "@dkv/client"
import { Context, Effect, Option, Stream } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import type { Changes } from "@dkv/shards/storage/Changes"
import { timePart } from "@dkv/shards/storage/Layout"
import * as Entries from "../Entries.ts"
import * as Keys from "./Keys.ts"

/** A commit that is still collected. `add` sets `isTaken` when it uses that commit. */
interface InCommit {
  readonly changes: Changes
  isTaken: boolean
}

/** With it, an element is added by this commit. */
export const Offering: Context.Reference<InCommit | undefined> = Context.Reference<InCommit | undefined>(
  "@dkv/actors/Offering",
  { defaultValue: () => undefined }
)

/**
 * Does nothing if the id is in use. If its element has ended, `reopens` then decides whether it is free. With `reopens`, an element
 * that has not ended gives `"open"`.
 */
export const add = Effect.fnUntraced(function*(
  { client, keys }: Keys.Queue,
  place: Keys.Place,
  element: Keys.Element,
  reopens: Effect.Effect<boolean> | undefined
): Effect.fn.Return<"open" | void, ClientError | Entries.InvalidValue> {
  const key = keys.element(place.id)
  const value = yield* Entries.encode(element)
  const offering = yield* Offering
  if (offering !== undefined) {
    const { changes } = offering
    offering.isTaken = true
    const old = element.isCustomId ? yield* changes.read(client, key) : Option.none()
    const end = Option.isSome(old) && reopens ? (yield* Keys.decodeElement(key, old.value)).end : undefined
    if (Option.isSome(old) && (end === undefined || !(yield* reopens!))) return
    if (end !== undefined) changes.writes.set(keys.ended(place.id, end), undefined)
    return void changes.writes.set(key, value).set(keys.waiting(place), new Uint8Array())
  }
  const puts = {
    element: Transaction.put(key, value),
    place: Transaction.put(keys.waiting(place), "")
  }
  // The old element may be removed or replaced between the steps.
  while (true) {
    const { succeeded } = yield* client.transact({ if: [Transaction.isMissing(key)], then: puts })
    if (succeeded || !reopens) return
    const old = Option.getOrUndefined(yield* client.get(key))
    if (old === undefined) continue
    const { end } = yield* Keys.decodeElement(key, old.value)
    if (end === undefined) return "open"
    if (!(yield* reopens)) return
    const reopened = yield* client.transact({
      if: [Transaction.modRevision(key, "=", old.modRevision)],
      then: { ...puts, unlisted: Transaction.remove(keys.ended(place.id, end)) }
    })
    if (reopened.succeeded) return
  }
})

/** Removes the elements of all queues that have ended in this way, up to a time. */
export const removeEnded = (
  client: Client.Client["Service"],
  prefix: string,
  state: Keys.Ending,
  untilMillis: number
): Effect.Effect<void, ClientError> => {
  const from = Keys.allEnded(prefix, state)
  const remove = ({ key, modRevision }: Client.KeyValue) => {
    const element = Keys.elementOfEnded(prefix, Client.keyText(key))
    const unlisted = Transaction.remove(key)
    return client.transact({
      if: [Transaction.modRevision(element, "=", modRevision)],
      then: { unlisted, removed: Transaction.remove(element) },
      else: { unlisted }
    })
  }
  return client.stream({ from, to: from + timePart(Math.floor(untilMillis) + 1), keysOnly: true }).pipe(
    Stream.mapEffect(remove, { concurrency: Limits.batchMax, unordered: true }),
    Stream.runDrain
  )
}
