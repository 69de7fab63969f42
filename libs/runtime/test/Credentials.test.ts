/** A runner takes calls only from a process that keeps writing below the prefix. */
import { Loopback } from "@dkv/protocol"
import { assert } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Rpc } from "effect/rpc"
import { hashOf } from "../src/actors/calls/Credential.ts"
import { Actor } from "../src/index.ts"
import * as Limits from "@dkv/shards/base/Limits"
import * as Frames from "@dkv/shards/network/Frames"
import * as Observed from "./Observed.ts"
import { test } from "./Virtual.ts"

const Door = Actor.make("Door", { state: Schema.Int, initial: 0, calls: [Rpc.make("Open")] })
const doors = Door.toLayer((self) => ({ Open: () => self.set(self.state + 1) }))
const message = { name: "Open", input: null }

test("a call needs the key of its connection, the token of its credential, and a credential that changes", () =>
  Effect.gen(function*() {
    const { client, owners, process, store: { layout } } = yield* Observed.make
    const { address, run } = yield* process(doors)
    const { id: lease } = yield* client.grantLease("1 hour")
    yield* Effect.all([owners, client.put(layout.credential(lease), hashOf("token"))])
    const connect = Effect.fnUntraced(function*(token: string, writes: boolean) {
      const lines = yield* Frames.open((yield* Loopback.Loopback).connect(address))
      const { challenge } = yield* Effect.andThen(lines.write(Frames.hello), Frames.expect(lines, Frames.Welcome))
      if (writes) yield* client.put(layout.connection(lease, challenge), "")
      yield* lines.write(JSON.stringify({ lease, token }))
      const calls: Frames.Calls = {
        seen: 0,
        items: [[1, 1e15, null, ["Door", "one", "default", 1, message, null, "1.0"]]]
      }
      return { call: Effect.andThen(lines.write(JSON.stringify(calls)), lines.read) }
    })
    yield* Effect.flip((yield* connect("token", false)).call)
    yield* Effect.flip((yield* connect(hashOf("token"), true)).call)
    const { call } = yield* connect("token", true)
    assert.include(yield* call, "output")
    assert.include(
      yield* Effect.delay(call, (Limits.credentialChecksMax + 1) * Limits.credentialMillis),
      "has not shown that it may write"
    )
    assert.strictEqual(yield* run(Door.state("one")), 1)
  }))

test("a process that has stopped calling leaves no key", () =>
  Effect.gen(function*() {
    const { keys, process } = yield* Observed.make
    const [runner, caller] = [yield* process(doors), yield* process()]
    yield* Effect.all([caller.run(Door.call("one").Open()), caller.stop])
    assert.isEmpty(yield* keys("caller/"))
    yield* runner.run(Effect.replicateEffect(Door.call("one").Open(), 10))
    assert.lengthOf(yield* keys("caller/"), 3)
    assert.isEmpty(yield* Effect.delay(keys("caller/"), Limits.connectionIdleMillis + 2000))
  }))

test("a caller whose credential was revoked takes a new one", () =>
  Effect.gen(function*() {
    const { client, keys, process } = yield* Observed.make
    const { run } = yield* process(doors)
    yield* run(Door.call("one").Open())
    yield* client.revokeLease(Number((yield* keys("caller/"))[0]))
    yield* Effect.delay(run(Door.call("one").Open()), 2 * Limits.credentialMillis)
    assert.strictEqual(yield* run(Door.state("one")), 2)
  }))
