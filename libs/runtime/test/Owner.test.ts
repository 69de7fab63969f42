/** The locks, the inboxes and the retention of an owner, without `Sharding`. */
import * as Removal from "@dkv/workflows/removal/Removal"
import { Transaction } from "@dkv/client"
import { start } from "@dkv/fixtures/Members"
import { assert, it } from "@effect/vitest"
import { Effect, Scope } from "effect"
import { MemoryBudget } from "@dkv/shards/base/MemoryBudget"
import { RunnerAddress, ShardId, Snowflake } from "effect/cluster"
import { InboxWatch } from "@dkv/shards/delivery/inbox/InboxWatch"
import { Mailboxes } from "@dkv/shards/delivery/inbox/Mailboxes"
import * as Limits from "@dkv/shards/base/Limits"
import { Layout, Records } from "../src/internal.ts"
import * as ShardOwners from "@dkv/shards/placement/ShardOwners"
import * as Registry from "@dkv/shards/placement/Registry"
import * as Session from "@dkv/shards/placement/Session"
import * as ShardLocks from "@dkv/shards/placement/ShardLocks"
import * as Runners from "./Runners.ts"
import { inVirtualTime } from "./Virtual.ts"

const open = Effect.gen(function*() {
  const { client } = yield* (yield* start("a")).ready
  return { client, layout: new Layout.Layout("actors/") }
})

it.effect("an owner without room keeps all messages of a commit that also empties their mailbox", () =>
  inVirtualTime(
    Effect.gen(function*() {
      const store = yield* open
      const { client, layout } = store
      const envelope = (entityId: string, requestId: string) => ({
        address: { entityType: "Worker", entityId, shardId: { group: "default", id: 1 } },
        requestId,
        tag: "Work"
      })
      const keyOf = (id: string, requestId: string) => layout.pending(envelope(id, requestId))
      const put = (id: string, requestId: string) =>
        Transaction.put(keyOf(id, requestId), Records.encode({ envelope: envelope(id, requestId) }))
      const { revision } = yield* client.transact({ then: { other: put("other", "1"), first: put("one", "2") } })
      const mailboxes = new Mailboxes({ ...MemoryBudget.defaultValue(), waitingBytesMax: 1 })
      const feed = new InboxWatch(store, mailboxes, {
        shard: "default:1",
        key: "",
        scope: Scope.makeUnsafe(),
        revision
      })
      yield* feed.scan
      yield* Effect.forkScoped(feed.watch(Effect.void))
      yield* client.transact({
        then: { second: put("one", "3"), first: Transaction.remove(keyOf("one", "2")), third: put("one", "4") }
      })
      yield* Runners.until(Effect.sync(() => mailboxes.get("2")), (entry) => entry === undefined)
      const claim = () => mailboxes.claim(Infinity, () => true).map(({ envelope }) => envelope.requestId)
      const claimed = claim()
      yield* feed.scan
      assert.deepStrictEqual([...claimed, ...claim()], ["1", "3", "4"])
    }),
    20
  ))

it.effect("a lock is released if the call that has taken it times out before it returns", () =>
  inVirtualTime(
    Effect.gen(function*() {
      const store = yield* open
      const session = yield* Session.make(store, Limits.leaseMillis, yield* Snowflake.makeGenerator)
      const { views } = yield* ShardOwners.make(store)
      const locks = yield* ShardLocks.make(store, session, views.locks, "a:1")
      const storage = Registry.make(store, session, views, undefined, locks, {
        open: () => Effect.never,
        close: () => Effect.succeed(true)
      })
      const count = Effect.map(store.client.page({ prefix: store.layout.locks }), ({ kvs }) => kvs.length)
      const acquiring = storage.acquire(RunnerAddress.make("a", 1), [ShardId.make("default", 1)])
      yield* Effect.race(acquiring, Runners.until(Effect.sync(() => locks.held("default:1")), Boolean))
      yield* Effect.sleep(Limits.lockWishMillis + 1000)
      assert.strictEqual(yield* count, 0)
    }),
    20
  ))

it.effect("a parent that is removed at the same moment does not keep its child for another period", () =>
  inVirtualTime(Effect.gen(function*() {
    const { client, layout } = yield* open
    const key = layout.keyed({ entityType: "Workflow/Order", entityId: "1" }, "run", "")
    yield* client.put(key, Records.encode({ envelope: { requestId: "1" } }))
    const parent = { workflowName: "Order", executionId: "1" }
    const payload = { "~effect/cluster/ClusterWorkflowEngine/payloadParentKey": parent }
    const address = { entityType: "Workflow/Parcel", entityId: "2" }
    const child = Records.decode<Records.Request>({ value: Records.encode({ envelope: { address, payload } }) })
    assert.isTrue(yield* Removal.hasParentInNeed({ client, layout }, child))
    const getMany: typeof client.getMany = (keys) => Effect.andThen(client.delete(key), client.getMany(keys))
    assert.isFalse(yield* Removal.hasParentInNeed({ client: { ...client, getMany }, layout }, child))
  })))
