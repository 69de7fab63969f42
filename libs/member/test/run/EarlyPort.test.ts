/** The client port of a member that waits for its cluster, and then for its data. */
import { listOf, start, world } from "@dkv/fixtures/Members"
import { ClientPort } from "@dkv/server"
import * as FreePorts from "@dkv/testing/FreePorts"
import { assert, it } from "@effect/vitest"
import { Deferred, Effect, Layer } from "effect"
import * as Http2 from "node:http2"
import { Dkv, MemoryParts } from "../../src/index.ts"
import { eventually } from "../Durable.ts"

it.live("the port opens once, answers /livez in each step of the start, and never lists no members", () =>
  Effect.gen(function*() {
    const address = `127.0.0.1:${yield* FreePorts.one}`
    const ask = (path: string, init?: RequestInit) =>
      Effect.tryPromise(async () => {
        const answer = await fetch(`http://${address}${path}`, init)
        return `${answer.status} ${await answer.text()}`
      })
    const members = ask("/v3/cluster/member/list", { method: "POST", body: "{}" })
    const mayOpen = yield* Deferred.make<void>()
    const addresses = { clientAddress: "a", peerAddress: "a:2380" }
    const parts = MemoryParts.make(addresses)
    let openings = 0
    yield* Effect.forkScoped(
      Layer.launch(
        Dkv.layer(
          { name: "a", initialCluster: listOf(["a", "b"]), ...addresses },
          {
            ...parts,
            state: Layer.unwrap(Effect.as(Deferred.await(mayOpen), parts.state)),
            clientPort: Layer.tap(Layer.orDie(ClientPort.layer({ address })), () => Effect.sync(() => openings++)),
            opensWhileWaiting: true
          }
        )
      )
    )

    assert.strictEqual(yield* eventually(ask("/livez")), "200 ok\n")
    assert.match(yield* members, /^503 .*no leader/)

    yield* start("b", ["a", "b"])
    yield* eventually(ask("/readyz"), (text) => /^503 .*opens its data/s.test(text))
    assert.strictEqual(yield* eventually(ask("/livez")), "200 ok\n")
    assert.match(yield* members, /^503 a is starting/)
    // It cannot check a login yet.
    assert.match(yield* ask("/v1/status"), /^503 a is starting/)
    const asEventSource = { headers: { accept: "text/event-stream" } }
    assert.match(yield* ask("/v1/actors/changes/Counter/a", asEventSource), /^200 : a is starting.*\n\n$/)

    const session = yield* Effect.acquireRelease(
      Effect.sync(() => Http2.connect(`http://${address}`)),
      (session) => Effect.sync(() => session.destroy())
    )
    const held = new Promise((resolve) => {
      session.request({ ":path": "/v1/status" }).on("response", (head) => resolve(head[":status"]))
    })
    yield* ask("/livez")
    yield* Deferred.succeed(mayOpen, undefined)
    assert.strictEqual(yield* Effect.promise(() => held), 200)
    yield* eventually(members, (text) => text.includes(`"name":"b"`))
    assert.strictEqual(openings, 1)
  }).pipe(Effect.scoped, Effect.provide(world)))
