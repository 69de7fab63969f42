import { type Client, Transaction } from "@dkv/client"
import { assert } from "@effect/vitest"
import { Array as Arr, Effect } from "effect"
import { hash } from "node:crypto"
import * as Limits from "@dkv/shards/base/Limits"
import { stepsOf } from "@dkv/shards/storage/Changes"
import { Layout } from "@dkv/shards/storage/Layout"
import * as Usage from "@dkv/shards/storage/space/Usage"
import * as Runners from "../Runners.ts"
import { test } from "../Virtual.ts"

test(
  "the room of many runs is estimated from a part of their keys",
  Effect.fnUntraced(function*() {
    const { client } = yield* Runners.make
    const layout = new Layout("actors/")
    const keys = Arr.makeBy(
      60_000,
      (at) => layout.requests({ entityType: "Workflow/Order", entityId: hash("md5", String(at)) })
    )
    for (const some of Arr.chunksOf(keys, 1000)) {
      yield* client.transact({ then: stepsOf(some.map((key) => Transaction.put(key, ""))) })
    }
    let counted = 0
    const count: Client.Service["count"] = (range) =>
      Effect.map(client.count(range), (found) => (counted += found, found))
    const order = (yield* Usage.byType({ client: { ...client, count }, layout })).find(({ name }) => name === "Order")!
    assert.approximately(order.bytes / (keys[0]!.length + Limits.keyOverheadBytes), keys.length, 2000)
    assert.isBelow(counted, 0.6 * keys.length)
  })
)
