/** The room of a writer, in a store whose size the test sets. */
import type { Client } from "@dkv/client"
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import * as Room from "../src/delivery/outbox/Room.ts"
import { millisOf, test } from "./Virtual.ts"

/** The reserve is 1000 bytes, and the writer must leave half of it. A write takes 300 ms, and then counts so many `times`. */
const writerIn = Effect.fnUntraced(function*(spaceBytes: number, times = 2) {
  const size = { spaceBytes, spaceBytesMax: 8000 }
  const client = { status: Effect.sync(() => ({ ...size })) } as unknown as Client.Client["Service"]
  const { admit } = yield* Room.leaving({ client }, 1 / 2)
  const write = (bytes: number) =>
    Effect.tap(
      admit(bytes),
      (isFree) => isFree ? Effect.delay(Effect.sync(() => size.spaceBytes += times * bytes), 300) : Effect.void
    )
  return { size, write, burst: Effect.replicateEffect(write(50), 32, { concurrency: "unbounded" }) }
})

test("writes that are on their way count", () =>
  Effect.gen(function*() {
    const { burst, size } = yield* writerIn(7000)
    yield* burst
    assert.strictEqual(size.spaceBytes, 7500)
  }))

test("they cause no refusal if the store has not grown", () =>
  Effect.gen(function*() {
    assert.notInclude(yield* (yield* writerIn(7000, 0)).burst, false)
  }))

test("a write that would fill the store is refused, and a smaller one is not", () =>
  Effect.gen(function*() {
    const { write } = yield* writerIn(7000)
    assert.deepStrictEqual([yield* write(500), yield* write(400)], [false, true])
  }))

test("no write waits while all of them fit", () =>
  Effect.gen(function*() {
    assert.isBelow(yield* millisOf((yield* writerIn(0)).burst), 400)
  }))

test("small writes do not keep a large one waiting", () =>
  Effect.gen(function*() {
    const { write } = yield* writerIn(4000, 0)
    yield* Effect.forkChild(Effect.forever(write(200)))
    yield* Effect.sleep(3000)
    assert.isTrue(yield* Effect.timeout(write(1800), 5000))
  }))

test("20 000 writers that wait for a look keep their order", () =>
  Effect.gen(function*() {
    const client = { status: Effect.delay(Effect.succeed({}), 10) } as unknown as Client.Client["Service"]
    const { admit } = yield* Room.leaving({ client }, 1)
    const all = Array.from({ length: 20_000 }, (_, at) => at)
    const order: Array<number> = []
    yield* Effect.forEach(all, (at) => Effect.map(admit(1), () => order.push(at)), { concurrency: "unbounded" })
    assert.deepStrictEqual(order, all)
  }))
