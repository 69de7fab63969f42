/** Removes failed and paused messages, and all that an actor has. */
import { Client, type ClientError, Transaction } from "@dkv/client"
import { Effect, Option, Stream } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import * as Retention from "../retention/Retention.ts"
import { stepsOf } from "@dkv/shards/storage/Changes"
import type { Entity } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import type { Store } from "@dkv/shards/storage/Store"
import { AdminError } from "./AdminError.ts"
import { attempt, type Failure } from "./Application.ts"
import * as AdminKeys from "./AdminKeys.ts"
import { firstWaiting, isListingOf } from "./MessageLists.ts"
import * as Pages from "./Pages.ts"
import * as PausedMessages from "./PausedMessages.ts"
import * as MessageRepairs from "./MessageRepairs.ts"
import * as StoredRequests from "@dkv/shards/storage/StoredRequests"
import * as Streams from "@dkv/shards/streams/Format"

/** Removes the failed messages of these actors, and returns their number. */
export const failed = (store: Store, filter: AdminKeys.Filter): Effect.Effect<number, ClientError> =>
  store.client.stream({ prefix: store.layout.allFinished("failed") }).pipe(
    Stream.filter((finished) => isListingOf(store, filter, finished)),
    Stream.grouped(Limits.batchMax),
    Stream.mapEffect((some) => Retention.remove(store, some)),
    Stream.runSum
  )

/** The same for one message, which may also be paused. Its inbox then goes on. */
export const message = Effect.fnUntraced(function*(store: Store, id: string): Effect.fn.Return<number, Failure> {
  const paused = yield* Effect.andThen(MessageRepairs.checkId(id), () => PausedMessages.find(store, id))
  if (paused !== undefined) {
    yield* MessageRepairs.checkNoSchedule(paused.record.envelope.address)
    yield* MessageRepairs.end(store, paused.record, "an operator has discarded the message")
  }
  const { exit } = yield* MessageRepairs.findFailed(store, id)
  const { kvs } = yield* store.client.getMany(AdminKeys.listingsOf(store.layout, exit))
  return yield* Retention.remove(store, kvs.flatMap(Option.toArray))
})

const purged = "an operator has purged the actor"

export interface Purged {
  readonly hadState: boolean
  /** Timers and finished messages count too. */
  readonly messages: number
  /** The stored results of calls, with those of idempotency keys. */
  readonly results: number
}

/**
 * Cancels and removes the messages of an actor, and then removes its streams, its state and its results. An actor in memory notices that at its
 * next commit, which has the condition that the state is unchanged, and goes on from its initial state.
 */
export const actor = Effect.fnUntraced(function*(store: Store, entity: Entity): Effect.fn.Return<Purged, Failure> {
  const { client, layout } = store
  const title = `${entity.entityType} "${entity.entityId}"`
  const requests = { prefix: layout.requests(entity) }
  yield* Effect.andThen(MessageRepairs.checkNoWorkflow(entity), MessageRepairs.checkNoSchedule(entity))
  let messages = 0
  let mailbox: typeof requests | undefined
  // A handler that ends meanwhile may set a timer. So the state goes only when no request is left.
  for (let round = 0; round < Limits.purgeRoundsMax; round++) {
    // The newest go first, so that none begins to run when the one before it is interrupted.
    mailbox ??= yield* Effect.map(
      firstWaiting(store, entity),
      (first) => first && { prefix: layout.mailbox(first.envelope.address) }
    )
    if (mailbox !== undefined) {
      yield* client.stream({ ...mailbox, reverse: true }).pipe(
        Stream.mapEffect((stored) => MessageRepairs.end(store, Records.decode(stored), purged), {
          concurrency: Limits.readsMax
        }),
        Stream.runDrain
      )
    }
    messages += yield* client.stream({ ...requests, reverse: true }).pipe(
      Stream.mapEffect((stored) => removeRequest(store, stored), { concurrency: Limits.readsMax }),
      Stream.runCount
    )
    const index = yield* Pages.read(store, layout.output(entity))
    if (index !== undefined) {
      yield* StoredRequests.removeRange(store, Streams.rangeOf(layout, entity, Streams.indexIn(index)!.id))
    }
    const outcome = yield* client.transact({
      if: [
        ...[requests, mailbox ?? requests].map((range) =>
          Transaction.every(range, Transaction.isMissing(range.prefix))
        ),
        Transaction.modRevision(layout.output(entity), "=", index?.modRevision ?? 0)
      ],
      then: {
        index: Transaction.remove(layout.output(entity)),
        state: Transaction.remove(layout.state(entity)),
        timers: Transaction.removeRange({ prefix: layout.timerName(entity, "") })
      }
    })
    if (!outcome.succeeded) continue
    const hadState = outcome.results.state.deleted > 0
    const results = yield* removeResults(store, entity, outcome.revision)
    if (hadState || index !== undefined || messages + results > 0) return { hadState, messages, results }
    return yield* AdminError.of("NotFound", `${title} has nothing stored`)
  }
  return yield* AdminError.of(
    "Incomplete",
    `${title} keeps getting messages, so ${messages} were removed, but not its state: stop its senders, and purge it again`
  )
})

/** The reply is written before it is removed, so that the watch of a waiting caller brings it. */
const removeRequest = Effect.fnUntraced(function*(store: Store, stored: Client.KeyValue) {
  const { layout } = store
  const record = Records.decode<Records.Request>(stored)
  while (true) {
    const { expectUnchanged, pending, replies, request, timer } = yield* MessageRepairs.locate(store, record)
    if (request?.createRevision !== stored.createRevision) return
    if ((pending ?? timer) !== undefined) {
      yield* MessageRepairs.end(store, record, purged)
      continue
    }
    const exit = replies && Records.exitOf(Records.decode(replies))
    const isRemoved = yield* attempt(store, (changes) => {
      expectUnchanged(changes)
      changes.writes.set(Client.keyText(stored.key), undefined).set(
        layout.replies(record.envelope.requestId),
        undefined
      )
      for (const key of exit === undefined ? [] : AdminKeys.listingsOf(layout, exit)) changes.writes.set(key, undefined)
    })
    if (isRemoved) return
  }
})

/** Results from after `revision` belong to the new life of the actor. */
const removeResults = ({ client, layout }: Store, entity: Entity, revision: number) =>
  client.stream({ prefix: AdminKeys.results(layout, entity), keysOnly: true, maxModRevision: revision }).pipe(
    Stream.map(({ key, modRevision }) =>
      Transaction.nested({
        if: [Transaction.modRevision(key, "=", modRevision)],
        then: { remove: Transaction.remove(key) }
      })
    ),
    Stream.grouped(Limits.batchMax),
    Stream.mapEffect((steps) => Effect.as(client.transact({ then: stepsOf(steps) }), steps.length)),
    Stream.runSum
  )
