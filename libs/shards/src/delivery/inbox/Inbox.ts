/** The messages of all shards of a runner, as `Sharding` asks for them. Claims are only in memory, and nothing polls the store. */
import { Signal } from "@dkv/protocol"
import { Context, Effect, Latch, Option, Scope, Semaphore, References } from "effect"
import { Entity, type MessageStorage } from "effect/cluster"
import * as Limits from "../../base/Limits.ts"
import { persistently } from "../../base/Retries.ts"
import type { Holds } from "../../placement/Holds.ts"
import type { HeldLock } from "../../placement/ShardLocks.ts"
import { type Commits, type Fences, orPersistenceError } from "../../storage/Commits.ts"
import * as Layout from "../../storage/Layout.ts"
import * as Records from "../../storage/Records.ts"
import type { Store } from "../../storage/Store.ts"
import * as Warnings from "../../base/Warnings.ts"
import { InboxWatch } from "./InboxWatch.ts"
import { MemoryBudget } from "../../base/MemoryBudget.ts"
import { deliveryOf, type InboxEntry, inOrder, type Mailbox, Mailboxes } from "./Mailboxes.ts"

type Claims = "unprocessedMessages" | "unprocessedMessagesById" | "resetRequests" | "resetAddresses" | "resetShards"

export interface Inbox {
  readonly mailboxes: Mailboxes
  /** Feeds the mailboxes of a shard while its lock is held. */
  readonly open: (lock: HeldLock) => Effect.Effect<void>
  /** Undefined unless the shard is open. */
  readonly feedOf: (shard: string) => Pick<InboxWatch, "find"> | undefined
  /** Raised when there is something to claim. */
  readonly arrived: Signal
  readonly claims: Pick<MessageStorage.Encoded, Claims>
  /** From now on, `Sharding` gets only the messages that this reader does not take. */
  readonly share: (reader: Reader) => void
  /** Call it after messages were claimed, or a mailbox was unparked. */
  readonly readOn: () => void
  readonly hasWaitingRuns: (shard: string) => boolean
  /** Whether an entity has no message, and its lane has no backlog. */
  readonly isIdle: (address: Layout.Address) => boolean
  /** Gives a mailbox a start that is not in the inbox. Returns false if it cannot take it. */
  readonly addStart: (lock: HeldLock, start: Records.Request, revision: number, bytes: number) => boolean
}

export interface Reader {
  readonly takes: (type: string) => boolean
  /** Attaches to the mailboxes that it has capacity for. */
  readonly admit: () => void
}

export const make = Effect.fnUntraced(function*(
  store: Store,
  commits: Commits,
  fences: Fences,
  holds: Holds
): Effect.fn.Return<Inbox, never, Scope.Scope> {
  const { client, layout } = store
  const scope = yield* Effect.scope
  const mailboxes = new Mailboxes(yield* MemoryBudget)
  const feeds = new Map<string, InboxWatch>()
  const arrived = new Signal()
  /** Open it after each change that frees capacity, and not before: the reader checks the capacity at once, on the same stack. */
  const mayRead = Latch.makeUnsafe(false)

  const moving = Semaphore.makeUnsafe(Limits.movedTimersMax)

  let reader: Reader | undefined

  const changed = Effect.sync(() => {
    reader?.admit()
    if (mailboxes.hasDeliveries) arrived.raise()
    mayRead.openUnsafe()
  })

  const reads = (): Array<ReturnType<InboxWatch["refill"]>> => {
    const all = [...mailboxes.behind].filter((mailbox) => mailboxes.capacityOf(mailbox) >= mailboxes.budget.refillMin)
      .map((mailbox) => feeds.get(mailbox.shard.name)!.refill(mailbox))
    for (const feed of feeds.values()) if (feed.needsScan) all.push(feed.scan)
    return all.map(Effect.andThen(changed))
  }
  const readOn = Effect.suspend(() => Effect.all(reads(), { concurrency: Limits.readsMax, discard: true }))
  yield* mayRead.await.pipe(
    Effect.andThen(mayRead.close),
    Effect.andThen(persistently("read messages")(readOn)),
    Effect.forever,
    Effect.forkScoped
  )

  const open: Inbox["open"] = Effect.fnUntraced(function*(lock) {
    if (feeds.get(lock.shard)?.lock === lock) return
    const feed = new InboxWatch(store, mailboxes, lock)
    feeds.set(lock.shard, feed)
    yield* Scope.addFinalizer(
      lock.scope,
      Effect.sync(() => {
        feed.close()
        feeds.delete(lock.shard)
        mayRead.openUnsafe()
      })
    )
    // A watch that has missed changes cannot go on. `Sharding` takes the shard again, with a new `InboxWatch`.
    const giveUp = (why: string) =>
      Effect.andThen(
        // The annotations of `Sharding` would take four more lines.
        Warnings.warn("a failed watch", `gives up the shard ${lock.shard}: ${why}`).pipe(
          Effect.provideService(References.CurrentLogAnnotations, {})
        ),
        Effect.forkIn(fences.lose(lock), scope)
      )
    const watching = Effect.catch(feed.watch(changed), ({ message }) => giveUp(message))
    yield* Effect.forkIn(watching, lock.scope)
    const timers = feed.timers.run(store, commits, lock.shard, moving, holds)
    yield* Effect.forkIn(Effect.andThen(holds.catchUp(lock.revision), timers), lock.scope)
    yield* changed
  }, Effect.uninterruptible)

  const mailboxAt = (address: Layout.Address): Mailbox | undefined =>
    feeds.get(Layout.shardOf(address))?.mailboxes.get(layout.mailbox(address))

  /** The watch may not have brought a message that a handler has just sent to its own entity. */
  const readOwn = (requestIds: ReadonlyArray<string>) =>
    Effect.withFiber(({ context }) => {
      const address = Context.getOrUndefined(context, Entity.CurrentAddress)
      if (address === undefined || requestIds.length === 0) return Effect.succeed([])
      return Effect.map(
        client.getMany(requestIds.map((requestId) => layout.pending({ address, requestId }))),
        ({ kvs }) => kvs.flatMap(Option.toArray).map((kv) => deliveryOf({ record: Records.decode(kv), chunks: [] }))
      )
    })

  const claims: Inbox["claims"] = {
    unprocessedMessages: (shards, _, { addresses, limit = Infinity } = {}) =>
      Effect.sync(() => {
        if (!mailboxes.hasDeliveries) return []
        const [owned, wanted] = [new Set(shards), addresses && new Set(addresses.map(mailboxAt))]
        const isWanted = ({ mailbox, record }: InboxEntry) =>
          reader?.takes(record.envelope.address.entityType) !== true && owned.has(mailbox.shard.name) &&
          wanted?.has(mailbox) !== false
        const deliveries = mailboxes.claim(limit, isWanted)
        mayRead.openUnsafe()
        return deliveries
      }),
    unprocessedMessagesById: (ids) =>
      Effect.suspend(() => {
        const entries = ids.flatMap((id) => mailboxes.get(String(id)) ?? [])
        const known = entries.filter(({ state }) => state !== "held").sort(inOrder).map(deliveryOf)
        const missing = ids.map(String).filter((id) => mailboxes.get(id) === undefined)
        return Effect.map(orPersistenceError(readOwn(missing)), (read) => [...known, ...read])
      }),
    resetRequests: (ids) =>
      Effect.suspend(() => {
        for (const entry of ids.flatMap((id) => mailboxes.get(String(id)) ?? [])) {
          mailboxes.unclaim(entry.mailbox, (each) => each === entry)
        }
        // `Sharding` hands a message back while its handler is ending, and would do so again at once.
        return Effect.asVoid(Effect.forkIn(Effect.delay(changed, Limits.redeliveryMillis), scope))
      }),
    // `Sharding` asks again when an entity has left or a type is registered.
    resetAddresses: (addresses) =>
      Effect.sync(() =>
        addresses.flatMap((address) => mailboxAt(address) ?? []).forEach((one) => mailboxes.unclaim(one))
      ),
    resetShards: (shards) =>
      Effect.sync(() => shards.forEach((shard) => feeds.get(shard)?.mailboxes.forEach((one) => mailboxes.unclaim(one))))
  }

  return {
    mailboxes,
    open,
    feedOf: (shard) => feeds.get(shard),
    arrived,
    claims,
    hasWaitingRuns: (shard) => feeds.get(shard)?.hasWaitingRuns ?? true,
    isIdle: (address) => feeds.get(Layout.shardOf(address))?.isIdle(layout.mailbox(address)) === true,
    addStart: (lock, ...start) => feeds.get(lock.shard)?.lock === lock && feeds.get(lock.shard)!.addStart(...start),
    share: (given) => reader = given,
    readOn: () => mayRead.openUnsafe()
  }
})
