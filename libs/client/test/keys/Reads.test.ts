/** Reads that take a transaction or several pages, from members in this process. */
import { Client, Transaction } from "@dkv/client"
import { connect } from "@dkv/fixtures/Clients"
import { inVirtualTime, start } from "@dkv/fixtures/Members"
import { assert, it } from "@effect/vitest"
import { Effect, Option, Stream } from "effect"

const reading = { then: { found: Transaction.get("k") } }

it.effect("without a majority, a transaction that only reads can be stale, and is never unknown", () =>
  inVirtualTime(Effect.gen(function*() {
    const names = ["a", "b"]
    const [a, b] = [yield* start("a", names), yield* start("b", names)]
    const member = yield* a.ready
    yield* member.client.put("k", "v")
    yield* member.client.get("k")
    yield* b.stop
    const { client } = yield* connect({ endpoints: ["a"] })
    const outcome = yield* client.transact(reading, { consistency: "stale" })
    assert.isTrue(outcome.succeeded && Option.isSome(outcome.results.found))
    yield* Effect.sleep("10 seconds")
    assert.strictEqual((yield* Effect.flip(client.transact(reading))).reason, "Unavailable")
  })))

it.effect("a stream keeps its order over several pages", () =>
  inVirtualTime(Effect.gen(function*() {
    const { client } = yield* (yield* start("a")).ready
    for (const [at, key] of ["d", "a", "e", "c", "b"].entries()) yield* client.put(key, `${9 - at}`)
    for (const [sortBy, order] of [["modRevision", "daecb"], ["value", "bcead"]] as const) {
      const kvs = yield* Stream.runCollect(client.stream({ sortBy, pageSize: 2 }))
      assert.strictEqual(kvs.map(({ key }) => Client.text(key)).join(""), order)
    }
  })))
