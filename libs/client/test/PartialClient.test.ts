import { Client } from "@dkv/client"
import { assert, it } from "@effect/vitest"
import { Effect, Option, Stream } from "effect"

it.effect("Client.of takes a part of the calls, and each other call is a defect with its name", () =>
  Effect.gen(function*() {
    const client = Client.Client.of({
      getString: (key) => Effect.succeedSome(`value of ${key}`),
      grantLease: () => Effect.succeed({ id: 1, ttlMillis: 2000 })
    })
    assert.deepStrictEqual(yield* client.getString("a"), Option.some("value of a"))
    const missing: Record<string, Effect.Effect<unknown, unknown>> = {
      put: client.put("a", "1"),
      status: client.status,
      watch: Stream.runDrain(client.watch()),
      backup: Stream.runDrain(client.backup)
    }
    for (const [name, call] of Object.entries(missing)) {
      assert.include(String(yield* Effect.catchDefect(call, Effect.succeed)), `${name} was called`)
    }
    assert.strictEqual(Client.Client.of(client), client)
  }))
