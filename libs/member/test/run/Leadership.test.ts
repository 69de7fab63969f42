/** The notices about leadership that members send on batch connections. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Option } from "effect"
import { listen } from "@dkv/fixtures/Clients"
import { names, running, stop } from "@dkv/fixtures/Members"
import { passing, until } from "@dkv/fixtures/VirtualTime"

const cluster = Effect.gen(function*() {
  const { all, leads, loopback, members } = yield* running
  const notices = yield* Effect.forEach(names, (name) => listen(loopback, `${name}:3000`))
  yield* until(Effect.sync(() => notices.every((codes) => codes.length > 0)))
  return { all, notices, leads, members }
})

describe("a member notifies its clients", () => {
  it.effect("whether it leads, at once and at each change of the leader", () =>
    Effect.gen(function*() {
      const { all, notices, leads } = yield* cluster
      const old = yield* leads
      assert.deepStrictEqual(notices, names.map((_, index) => [index === old ? "Leading" : "NotLeading"]))
      yield* passing(all[old]!.node.transferLeadership(Option.none()))
      yield* until(Effect.sync(() => notices.every((codes) => codes.length > 1)))
      const fresh = yield* leads
      assert.notStrictEqual(fresh, old)
      assert.deepStrictEqual(
        notices.map((codes) => codes.at(-1)),
        names.map((_, index) => index === fresh ? "Leading" : "NotLeading")
      )
    }).pipe(Effect.scoped))

  it.effect("that it no longer leads when the others are down, although there is no new leader", () =>
    Effect.gen(function*() {
      const { notices, leads, members } = yield* cluster
      const leader = yield* leads
      for (const member of members) if (member !== members[leader]) yield* stop(member)
      yield* until(Effect.sync(() => notices[leader]!.length > 1))
      assert.deepStrictEqual(notices[leader], ["Leading", "NotLeading"])
    }).pipe(Effect.scoped))
})
