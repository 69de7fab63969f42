import { Storage } from "@dkv/storage"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger, Schedule } from "effect"
import { GossipClient } from "../src/client/GossipClient.ts"
import * as Gossip from "../src/Gossip.ts"
import * as Signatures from "../src/grants/Signatures.ts"
import * as KeyRing from "../src/wire/KeyRing.ts"
import * as NodeNetwork from "../src/wire/NodeNetwork.ts"
import { Wire } from "../src/wire/Wire.ts"
import { memory, outcome } from "./nodes.ts"
import { root } from "./signing.ts"

const member = (name: string, storage: Storage.Storage["Service"], seeds: ReadonlyArray<string> = []) =>
  Layer.build(Layer.provide(Gossip.layer({ name, root: root.publicKey, seeds }), [
    Layer.succeed(Storage.Storage, storage),
    NodeNetwork.layer({ listen: "127.0.0.1:0" }),
    KeyRing.layerNone,
    Signatures.layerInline
  ]))

it.live("a member that cannot store a write leaves its cluster", () =>
  Effect.gen(function*() {
    let sync: Effect.Effect<void, Storage.StorageError> = Effect.void
    const a = yield* member("a", yield* memory)
    const storage = { ...yield* memory, sync: Effect.suspend(() => sync) }
    const b = yield* member("b", storage, [Context.get(a, Wire).self.address])
    const sees = (observer: typeof a, name: string, state: string) =>
      Effect.repeat(Context.get(observer, GossipClient).status, {
        schedule: Schedule.spaced(10),
        until: ({ members }) => members.some((other) => other.name === name && other.state === state)
      })
    yield* Effect.all([sees(a, "b", "alive"), sees(b, "a", "alive")])
    sync = Effect.fail(new Storage.StorageError({ reason: "Full", message: "no space" }))
    assert.strictEqual(yield* outcome(Context.get(b, GossipClient).set(root, "/k", "1")), "Unknown")
    yield* sees(a, "b", "left")
  }).pipe(Effect.provide(Logger.layer([]))))
