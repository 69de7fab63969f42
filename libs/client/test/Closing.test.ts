/** A caller can tell a closed client from an outage. */
import { Client, Lock } from "@dkv/client"
import { connect } from "@dkv/fixtures/Clients"
import { inVirtualTime, start } from "@dkv/fixtures/Members"
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Stream } from "effect"

it.effect("reads, renewals and watches fail with the detail Closed, during the close and after it", () =>
  inVirtualTime(Effect.gen(function*() {
    yield* (yield* start("a")).ready
    const { client, close } = yield* connect({ endpoints: ["a"] }, { delayMillis: 100 })
    const calls = [
      client.get("k"),
      client.renewLease(1),
      Stream.runDrain(client.watch({ key: "k" })),
      client.requestProgress()
    ]
    const failures = Effect.forEach(calls, (call) => Effect.flip(Effect.asVoid(call)), { concurrency: "unbounded" })
    const waiting = yield* Effect.forkChild(failures)
    yield* Effect.delay(close, 50)
    for (const error of [...yield* Fiber.join(waiting), ...yield* failures]) {
      assert.include(error, { reason: "Unavailable", detail: "Closed" })
    }
  })))

it.effect("a wait for a lock fails with the detail Closed, and a holder learns that its lock is lost", () =>
  inVirtualTime(Effect.gen(function*() {
    yield* (yield* start("a")).ready
    const { client, close } = yield* connect({ endpoints: ["a"] })
    const lock = Effect.provideService(Lock.make("job"), Client.Client, client)
    const lost = yield* Effect.forkChild(Effect.flip((yield* lock).lost))
    const waiting = yield* Effect.forkChild(Effect.flip(lock))
    yield* Effect.delay(close, 1000)
    assert.include(yield* Effect.timeout(Fiber.join(waiting), 60_000), { reason: "Unavailable", detail: "Closed" })
    assert.include((yield* Fiber.join(lost)).message, "closed")
  })))
