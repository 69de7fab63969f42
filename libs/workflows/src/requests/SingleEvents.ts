/** Sends an event that does not repeat. One that no run can take is refused, so that its sender does not report a success. */
import { Effect, Option } from "effect"
import * as Exits from "../journal/Exits.ts"
import * as EventQueue from "./EventQueue.ts"
import type * as Format from "../journal/Format.ts"
import * as IdempotencyReceipts from "./IdempotencyReceipts.ts"
import * as RunRequests from "./RunRequests.ts"
import * as Undelivered from "./Undelivered.ts"
import { persistently } from "@dkv/shards/base/Retries"
import type { Notice } from "@dkv/shards/storage/Changes"
import { orPersistenceError } from "@dkv/shards/storage/Commits"
import * as Records from "@dkv/shards/storage/Records"

/** It waits for the cluster. Returns the refusal, if there is one. */
export const send = (
  access: RunRequests.Access,
  given: Undelivered.Event & EventQueue.Sent,
  runKey?: string
): Effect.Effect<EventQueue.Refused | undefined> =>
  Effect.suspend(() => {
    const { address, exit, kind, name } = given
    // It has no key, because the commit stores the receipt in any case.
    const notice = () =>
      Undelivered.messageOf(access, address, runKey, { name: "emit", input: { address, kind, name, exit } })
    // After an outage, an attempt may find the event of an earlier one.
    const ids = new Set<string | undefined>()
    const nextId = (): string => {
      const id = access.nextId()
      ids.add(id)
      return id
    }
    return persistently("send an event to a workflow")(attempt({ ...access, nextId }, given, notice, ids))
  })

/** `ids` has those of the events of all attempts. */
const attempt = Effect.fnUntraced(
  function*(
    access: RunRequests.Access,
    { address, exit, idempotencyKey, kind, name, step }: Undelivered.Event & EventQueue.Sent,
    notice: () => Notice,
    ids: ReadonlySet<string | undefined>
  ) {
    const { store, store: { client, layout } } = access
    const sent = { name, exit, idempotencyKey, step }
    const { hasEnded } = yield* EventQueue.look(store, address, { bytes: 0 })
    const isStored = hasEnded
      ? (yield* IdempotencyReceipts.read(store, address, sent.name, sent)).exists
      : yield* RunRequests.signal(access, address, sent, address, notice)
    if (isStored) return undefined
    const stored = Option.getOrUndefined(yield* client.get(layout.keyed(address, "deferred", sent.name)))
    if (ids.has(RunRequests.idIn(stored))) return undefined
    const first = stored && Records.decode<Format.Row>(stored).envelope.payload as Format.Event
    if (kind === "deferred" && Exits.isSame(exit, first?.exit)) return undefined
    return hasEnded || stored === undefined
      ? EventQueue.ended(address, sent)
      : EventQueue.refusal("Duplicate", address, sent, duplicate)
  },
  orPersistenceError
)

const duplicate = "that run has one with this name already. If each one counts, define it with { repeats: true }. " +
  "If this is a repeat of the first, give both the same idempotencyKey"
