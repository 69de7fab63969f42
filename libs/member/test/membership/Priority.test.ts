/** Priorities, from the client call to the election. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { names, peers, running } from "@dkv/fixtures/Members"
import { passing, until } from "@dkv/fixtures/VirtualTime"

describe("member-update", () => {
  for (const distance of [1, 2]) {
    it.effect(`gives a voter a priority, so that it leads when the leader is cut off (${distance} places on)`, () =>
      Effect.gen(function*() {
        const { all, leads, network } = yield* running
        const old = yield* leads
        const [next, other] = [(old + distance) % 3, (old + 3 - distance) % 3]
        const { client } = all[other]!
        const updated = yield* passing(client.updateMember(names[next]!, { priority: 5 }))
        assert.deepStrictEqual(
          updated.members.map(({ name, priority }) => [name, priority]),
          names.map((name, index) => [name, index === next ? 5 : 0])
        )
        assert.strictEqual(yield* leads, old)
        yield* network.partition([peers[old]!], peers)
        const roles = Effect.forEach([next, other], (index) => Effect.map(all[index]!.dkv.status, ({ role }) => role))
        yield* until(Effect.map(roles, (both) => both.includes("Leader")))
        assert.strictEqual((yield* roles)[0], "Leader")
      }).pipe(Effect.scoped))
  }

  it.effect("is refused for an unknown member, and for a priority beyond 32 bits", () =>
    Effect.gen(function*() {
      const { all } = yield* running
      const { client } = all[0]!
      const nobody = yield* passing(Effect.flip(client.updateMember("nobody", { priority: 1 })))
      assert.deepInclude(nobody, { reason: "Refused", detail: "NotFound" })
      const tooLarge = yield* passing(Effect.flip(client.updateMember("dkv-1", { priority: 2 ** 40 })))
      assert.deepInclude(tooLarge, { reason: "Invalid" })
    }).pipe(Effect.scoped))
})
