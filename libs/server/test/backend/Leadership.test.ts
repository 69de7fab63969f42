import { RaftNode } from "@dkv/raft"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Option, Stream } from "effect"
import { Leadership, layer } from "../../src/backend/status/Leadership.ts"

const me = "0000000000000001"
const other = "0000000000000002"

/** The notices that clients get from a member that sees these leaders, one after another. */
const notices = (leaders: ReadonlyArray<string>) =>
  Effect.gen(function*() {
    const leader = Stream.fromIterable(leaders).pipe(Stream.map((id) => id === "" ? Option.none() : Option.some(id)))
    const node = Layer.mock(RaftNode.RaftNode, { id: me, leader })
    return yield* Effect.flatMap(Leadership, Stream.runCollect).pipe(Effect.provide(Layer.provide(layer, node)))
  })

describe("clients", () => {
  it.effect("get a notice whether the member leads, and another at each change of leader", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual(yield* notices([me]), [true])
      assert.deepStrictEqual(yield* notices(["", other, "", "0000000000000003"]), [false, false])
    }))

  it.effect("get a notice as soon as a leader is deposed, before the new one is known (simulator, seed 2848)", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual(yield* notices([me, ""]), [true, false])
      assert.deepStrictEqual(yield* notices([me, "", other, me, "", me]), [true, false, false, true, false, true])
    }))

  it.effect("get no notice from a follower that has lost its leader", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual(yield* notices([other, "", "", other]), [false, false])
    }))
})
