import { assert, describe, it } from "@effect/vitest"
import { Effect, Logger } from "effect"
import { TestClock } from "effect/testing"
import { makeDisk } from "@dkv/fixtures/Disks"
import { isUp, listOf, makeWorld, services } from "@dkv/fixtures/Members"
import { passing, until } from "@dkv/fixtures/VirtualTime"

const names = ["dkv-0", "dkv-1", "dkv-2"]
const list = listOf(names)

const running = Effect.gen(function*() {
  const { start } = yield* makeWorld
  const members = yield* Effect.forEach(names, (name) => start(name, list))
  for (const member of members) yield* until(isUp(member))
  return { start, members, client: (yield* services(members[2]!)).client }
})

describe("member-join", () => {
  it.effect("asks the new member for its id and notifies it, even if that member knows no other", () =>
    Effect.gen(function*() {
      const { client, members, start } = yield* running
      const fourth = yield* start("dkv-3", listOf(["dkv-3"]), { initialClusterState: "existing" })
      yield* passing(Effect.sleep("3 seconds"))
      const joined = yield* passing(client.joinMember({ name: "dkv-3", peerAddress: "dkv-3:2380" }))
      assert.deepInclude(joined, { name: "dkv-3", clientAddress: "dkv-3:3000", role: "learner" })
      yield* until(isUp(fourth))
      const { dkv } = yield* services(fourth)
      assert.strictEqual(dkv.memberId, joined.id)
      yield* until(
        Effect.map((yield* services(members[0]!)).dkv.status, ({ configuration }) => configuration.voters.length === 4)
      )
    }))

  const refused = (
    name: string,
    peerAddress: string,
    message: RegExp
  ) =>
    Effect.gen(function*() {
      const { client, start } = yield* running
      yield* start("dkv-3", listOf(["dkv-3"]), { initialClusterState: "existing" })
      const disk = makeDisk()
      yield* until(isUp(yield* start("other", listOf(["other"]), { disk })))
      const error = yield* passing(Effect.flip(client.joinMember({ name, peerAddress })))
      assert.strictEqual(error.reason, "Refused")
      assert.match(error.message, message)
    })

  it.effect("fails with a clear message if the address does not answer", () =>
    refused("dkv-9", "dkv-9:2380", /^dkv-9 does not answer at dkv-9:2380: start it first/))

  it.effect("fails if the member has another name", () => refused("dkv-4", "dkv-3:2380", /is called dkv-3, not dkv-4/))

  it.effect("fails for a member of another cluster", () =>
    refused("other", "other:2380", /other at other:2380 belongs to cluster \w+ already/))

  it.effect("changes nothing when it is repeated", () =>
    Effect.gen(function*() {
      const { client } = yield* running
      const again = yield* passing(client.joinMember({ name: "dkv-1", peerAddress: "dkv-1:2380" }))
      assert.strictEqual(again.role, "voter")
      assert.strictEqual((yield* passing(client.members())).members.length, 3)
    }))
})

describe("join", () => {
  it.effect("lets a new member in through any member, and says why if it cannot", () =>
    Effect.gen(function*() {
      const { members, start } = yield* running
      const joining = (name: string, join: ReadonlyArray<string>) => start(name, listOf([name]), { join })
      const fourth = yield* joining("dkv-3", ["away:2380", "dkv-1:2380"])
      yield* until(isUp(fourth), 5)
      const { status } = (yield* services(members[0]!)).dkv
      yield* until(Effect.map(status, ({ configuration }) => configuration.voters.length === 4))
      // This name is in use.
      const lines: Array<string> = []
      const logger = Logger.layer([Logger.make(({ message }) => void lines.push(String(message)))])
      const twin = yield* Effect.provide(
        start("dkv-1", [{ name: "dkv-1", peerAddress: "twin:2380" }], {
          join: ["dkv-0:2380"],
          peerAddress: "twin:2380"
        }),
        logger
      )
      yield* TestClock.adjust("10 seconds")
      assert.isFalse(yield* isUp(twin))
      assert.match(lines.join("\n"), /dkv-1 \(member \w+\) still answers/)
    }))
})
