import { connect } from "@dkv/fixtures/Clients"
import { inVirtualTime, start } from "@dkv/fixtures/Members"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

it.effect("a new client gets its session from a member that needs longer than one attempt for it", () =>
  inVirtualTime(Effect.gen(function*() {
    yield* (yield* start("a")).ready
    const { client } = yield* connect({ endpoints: ["a"] }, { delayMillis: 2200 })
    assert.strictEqual((yield* client.put("k", "v", { timeout: "1 minute" }))._tag, "Put")
  })))
