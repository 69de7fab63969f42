/** The quota of a writer, in a store whose size the test sets. */
import type { Client } from "@dkv/client"
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import * as Quota from "@dkv/shards/storage/space/Quota"
import { test } from "../Virtual.ts"

test("a writer is refused at the end of its quota, and goes on when the store has shrunk", () =>
  Effect.gen(function*() {
    const size = { spaceBytes: 7000, spaceBytesMax: 8000 }
    const client = { status: Effect.sync(() => ({ ...size })) } as unknown as Client.Client["Service"]
    const { admit } = yield* Quota.leaving({ client }, 1 / 2)
    while (yield* admit(50)) size.spaceBytes += 100
    assert.strictEqual(size.spaceBytes, 7500)
    size.spaceBytes = 7400
    assert.isTrue(yield* Effect.delay(admit(50), 2000))
  }))

test("20 000 writers that wait for a look keep their order", () =>
  Effect.gen(function*() {
    const client = { status: Effect.delay(Effect.succeed({}), 10) } as unknown as Client.Client["Service"]
    const { admit } = yield* Quota.leaving({ client }, 1)
    const all = Array.from({ length: 20_000 }, (_, at) => at)
    const order: Array<number> = []
    yield* Effect.forEach(all, (at) => Effect.map(admit(1), () => order.push(at)), { concurrency: "unbounded" })
    assert.deepStrictEqual(order, all)
  }))
