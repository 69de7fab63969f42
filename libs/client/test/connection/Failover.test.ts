import { connect, type Service } from "@dkv/fixtures/Clients"
import { inVirtualTime, start } from "@dkv/fixtures/Members"
import { assert, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { ClientError } from "../../src/ClientError.ts"
import { EndpointHealth } from "../../src/connection/EndpointHealth.ts"
import { Failover } from "../../src/connection/Failover.ts"

const uses: Record<string, (client: Service) => Effect.Effect<unknown, unknown>> = {
  "a read": (client) => client.get("k"),
  "a write": (client) => client.put("k", "v"),
  "a watch": (client) => Stream.runHead(client.watch({ key: "k", withProgress: true })),
  "an admin call": (client) => client.members()
}

it.effect.each(Object.keys(uses))(
  "after %s has found a silent member, no other call tries it",
  (first) =>
    inVirtualTime(Effect.gen(function*() {
      const endpoints = ["a", "b"]
      const members = yield* Effect.forEach(endpoints, (name) => start(name, endpoints))
      for (const { ready } of members) yield* (yield* ready).client.put("k", "")
      const { client, deaf, lines } = yield* connect({ endpoints })
      deaf.add("a")
      yield* uses[first]!(client)
      const before = lines.length
      for (const use of Object.values(uses)) yield* use(client)
      assert.strictEqual(lines[0]!.endpoint, "a")
      assert.deepStrictEqual(new Set(lines.slice(before).map(({ endpoint }) => endpoint)), new Set(["b"]))
    }))
)

it.effect("a loop tries each endpoint before it is refused by all, whatever the others report", () =>
  inVirtualTime(Effect.gen(function*() {
    const health = new EndpointHealth(["a", "b", "a", "c"])
    const failover = new Failover(health)
    const refusal = new ClientError({ reason: "Incompatible", message: "too old" })
    for (const endpoint of ["a", "b", "c"]) {
      assert.strictEqual(failover.next, endpoint)
      assert.strictEqual(failover.isRefusedByAll(endpoint, refusal), endpoint === "c")
      yield* failover.failed(endpoint)
      health.succeeded("a")
    }
    assert.strictEqual(failover.next, "a")
  })))
