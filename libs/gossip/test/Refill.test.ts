import { AtomicFile, Disk, MemoryDisk } from "@dkv/storage"
import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import * as GossipDirectory from "../src/GossipDirectory.ts"
import { GossipError } from "../src/GossipError.ts"
import { Members } from "../src/members/Members.ts"
import * as Refill from "../src/supervisor/Refill.ts"
import { Sessions } from "../src/sync/Sessions.ts"
import { pass } from "./nodes.ts"

it.effect("a refill needs whole sessions with more than half of the other members", () =>
  Effect.gen(function*() {
    yield* (yield* Disk.Disk).makeDirectory("/gossip")
    yield* AtomicFile.write(GossipDirectory.refillPath("/gossip"), new Uint8Array(0))
    const reachable = new Set(["a", "b"])
    const members = Layer.mock(Members, {
      peers: () => ["a", "b", "c", "d"].map((name) => ({ name, address: name })),
      distanceMillis: () => undefined
    })
    const sessions = Layer.mock(Sessions, {
      once: (address) =>
        reachable.has(address)
          ? Effect.void
          : new GossipError({ reason: "Unavailable", message: "cut" })
    })
    const refill = yield* Effect.forkChild(Effect.provide(Refill.run("/gossip"), [members, sessions]))
    const state = Effect.map(GossipDirectory.needsRefill("/gossip"), (needs) => [needs, refill.pollUnsafe()?._tag])
    yield* pass(10_000)
    assert.deepStrictEqual(yield* state, [true, undefined])
    reachable.add("c")
    yield* pass(10_000)
    assert.deepStrictEqual(yield* state, [false, "Success"])
  }).pipe(Effect.provide(MemoryDisk.layer)))
