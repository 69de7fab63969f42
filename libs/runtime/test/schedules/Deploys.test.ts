/** Races between runners that store their schedules. */
import type { Client } from "@dkv/client"
import { Layout } from "@dkv/shards/storage/Layout"
import { assert } from "@effect/vitest"
import { Effect, Latch, Stream } from "effect"
import type { Declared } from "../../src/schedules/Definition.ts"
import * as Deploys from "../../src/schedules/Deploys.ts"
import * as StoredSchedules from "../../src/schedules/StoredSchedules.ts"
import * as Runners from "../Runners.ts"
import { test } from "../Virtual.ts"

const layout = new Layout("actors/")

const declared = (digest: string): Declared => ({
  name: "s",
  digest,
  definition: {
    workflow: "W",
    group: "default",
    payload: {},
    timing: { everyMillis: 1000 },
    missed: "all",
    overlap: "wait"
  }
})

const open = Effect.gen(function*() {
  const { client } = yield* Runners.make
  let ids = 0
  /** Declares one schedule in the background, and returns its lease. `delay` holds up each read of the declarations. */
  const runner = Effect.fnUntraced(function*(digest: string, delay: Effect.Effect<void> = Effect.void) {
    const { id: lease } = yield* client.grantLease(600_000)
    const stream: Client.Service["stream"] = (range) =>
      range !== undefined && "prefix" in range && range.prefix === layout.declarations
        ? Stream.onEnd(client.stream(range), delay)
        : client.stream(range)
    const deploys = yield* Deploys.make({
      store: { client: { ...client, stream }, layout },
      permit: { tenure: Effect.succeed({ lease, machine: 0, scope: yield* Effect.scope }), isWaiting: () => false },
      nextId: () => String(++ids),
      groups: ["default"],
      shardOf: () => ({ group: "default", id: 1 })
    })
    yield* Effect.andThen(Effect.forkScoped(deploys.declare([declared(digest)], true)), Effect.sleep(1000))
    return lease
  })
  const digest = Effect.map(
    Effect.delay(StoredSchedules.read({ client, layout }, "s"), 1000),
    (found) => found?.progress.digest
  )
  return { client, runner, digest }
})

test("a runner that has read that it is alone does not undo the definition of one that came meanwhile", () =>
  Effect.gen(function*() {
    const { digest, runner } = yield* open
    const reading = Latch.makeUnsafe(false)
    yield* runner("old", reading.await)
    yield* runner("new")
    yield* reading.open
    assert.strictEqual(yield* digest, "new")
  }))

test("a runner that has lost its lease stores no definition", () =>
  Effect.gen(function*() {
    const { client, digest, runner } = yield* open
    const reading = Latch.makeUnsafe(false)
    yield* client.revokeLease(yield* runner("old", reading.await))
    yield* reading.open
    assert.isUndefined(yield* digest)
  }))
