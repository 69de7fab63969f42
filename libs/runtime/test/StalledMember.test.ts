/** A runner whose own member serves no reads, but passes renewals on. */
import { ClientError } from "@dkv/client"
import { assert } from "@effect/vitest"
import { Effect, Layer } from "effect"
import * as StalledMember from "@dkv/shards/placement/failover/StalledMember"
import * as Runners from "./Runners.ts"
import { test } from "./Virtual.ts"

/** Returns whether the runner still has its lease 30 s after its reads have begun to fail, but for each `goodRead`th. */
const keepsLease = Effect.fnUntraced(function*(role: "Leader" | "Follower", goodRead = Infinity, hasLeader = true) {
  const { session, store } = (yield* (yield* Runners.make).process(Layer.empty)).actors
  const late = Effect.delay(Effect.fail(new ClientError({ reason: "Unavailable", message: "no answer" })), 4000)
  let reads = 0
  const client = {
    ...store.client,
    get: () => Effect.suspend(() => ++reads % goodRead === 0 ? Effect.succeedNone : late),
    renewLease: hasLeader ? store.client.renewLease : () => late,
    status: Effect.map(store.client.status, (status) => ({ ...status, role }))
  }
  const { lease } = yield* session.tenure
  yield* Effect.timeoutOption(StalledMember.watch({ ...store, client }, session), 30_000)
  return (yield* session.tenure).lease === lease
})

test("it ends its lease", () => Effect.map(keepsLease("Follower"), assert.isFalse))

test("it keeps its lease if some reads succeed", () => Effect.map(keepsLease("Follower", 3), assert.isTrue))

test("it keeps its lease while no member leads", () =>
  Effect.map(keepsLease("Follower", Infinity, false), assert.isTrue))

test("it keeps its lease if its member leads", () => Effect.map(keepsLease("Leader"), assert.isTrue))
