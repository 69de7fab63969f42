/** The way from the finding of a continuous backup to the hook for trouble. */
import { Client } from "@dkv/client"
import { listOf, makeWorld } from "@dkv/fixtures/Members"
import { Archive, Bucket, MemoryBucket } from "@dkv/member"
import { Loopback } from "@dkv/protocol"
import { assert } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { Actors } from "../src/index.ts"
import { Options, Runtime, Transport } from "../src/internal.ts"
import { test } from "./Virtual.ts"

test(
  "the hook gets each outage of the bucket once, whichever runners see it",
  Effect.fnUntraced(function*() {
    const sound = MemoryBucket.make()
    let isDown = false
    const create: Bucket.Bucket["create"] = (name, bytes) =>
      Effect.suspend(() =>
        isDown ? Effect.fail(new Bucket.BucketError({ message: "access is denied" })) : sound.create(name, bytes)
      )
    const parts = { archive: Archive.make({ ...sound, create }) }
    const member = yield* (yield* makeWorld).start("a", listOf(["a"]), { listensFirst: false, parts })
    yield* Effect.addFinalizer(() => member.stop)
    const { client } = yield* member.ready
    const transport = Transport.ofLoopback(yield* Loopback.Loopback)
    const troubles: Array<Actors.Trouble> = []
    const startRunner = Effect.fnUntraced(function*(address: string) {
      const options = yield* Effect.fromResult(Options.check({ address, sharding: { shardsPerGroup: 2 } }, true))
      yield* Actors.onTrouble((trouble) => Effect.sync(() => troubles.push(trouble))).pipe(
        Layer.provide(Layer.effectContext(Runtime.make(options, transport))),
        Layer.provide(Layer.succeed(Client.Client, client)),
        Layer.fresh,
        Layer.build
      )
    })
    const pass = (down: boolean) => {
      isDown = down
      return Effect.andThen(client.put("key", ""), Effect.sleep(45_000))
    }

    yield* startRunner("localhost:4000")
    yield* pass(false)
    assert.isEmpty(troubles)
    yield* pass(true)
    yield* startRunner("localhost:4001")
    yield* pass(true)
    assert.lengthOf(troubles, 1)
    assert.include(troubles[0], { kind: "backup", name: "ContinuousBackupBehind", id: sound.url })
    assert.include(troubles[0]!.error, "access is denied")
    yield* pass(false)
    yield* pass(true)
    assert.strictEqual(new Set(troubles.map(({ key }) => key)).size, 2)
  }),
  600_000
)
