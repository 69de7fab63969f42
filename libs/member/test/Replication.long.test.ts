/** What happens to acknowledged writes when members fail, as a client sees it. */
import { Client } from "@dkv/client"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Dkv from "../src/Dkv.ts"
import { makeFaultyDisk } from "@dkv/fixtures/Disks"
import { keysOf, outcomeOf, three, valueOf, virtual } from "@dkv/fixtures/Stores"

const positions = [0, 1, 2]
const atOnce = { concurrency: "unbounded" } as const
const smallLog = { logMaxBytes: 1024 * 1024, logRetainEntries: 10 }

describe("three members", () => {
  for (const [offset, victim] of ["the leader", "one follower", "the other follower"].entries()) {
    it.effect(`keep the writes of each, and take more within 15 s, without ${victim}`, () =>
      Effect.gen(function*() {
        const { kill, leader, members, remote, restart } = yield* three()
        for (const [at, { store }] of members.entries()) {
          yield* store.put("deleted", "")
          yield* store.delete("deleted")
          yield* store.put(`${at}`, "")
        }
        const killed = ((yield* leader) + offset) % 3
        yield* Effect.timeout(Effect.all([kill(killed), leader, remote.put("later", "")]), "15 seconds")
        assert.strictEqual(keysOf(yield* remote.list("")), "0 1 2 later")
        yield* restart(killed)
        assert.strictEqual(keysOf(yield* members[killed]!.store.list("")), "0 1 2 later")
      }).pipe(virtual))
  }

  it.effect("fail a forwarded write within 10 s if the leader does not answer", () =>
    Effect.gen(function*() {
      const { isolate, leader, members } = yield* three()
      const follower = ((yield* leader) + 1) % 3
      const put = members[follower]!.store.put("k", "")
      yield* put
      yield* isolate(follower)
      assert.strictEqual(yield* Effect.timeout(outcomeOf(put), "10 seconds"), "Unknown")
    }).pipe(virtual))

  it.effect("keep each acknowledged write when all lose power", () =>
    Effect.gen(function*() {
      const disks = yield* Effect.forEach(positions, () => makeFaultyDisk)
      const { kill, leader, remote, restart } = yield* three(disks)
      for (const { memory } of disks) memory.setDelay(5)
      let acknowledged = 0
      for (let round = 0; round < 3; round++) {
        for (let count = 0; count < 10; count++) yield* remote.put(`keys/${acknowledged++}`, "")
        for (const { memory } of disks) memory.crash()
        yield* Effect.forEach(positions, kill, atOnce)
        for (const disk of disks) {
          disk.loseState()
          yield* disk.memory.restart
        }
        yield* Effect.forEach(positions, restart, atOnce)
        yield* leader
        assert.lengthOf(yield* remote.list("keys"), acknowledged)
      }
    }).pipe(virtual))

  it.effect("restore each byte from a snapshot", () =>
    Effect.gen(function*() {
      const { kill, leader, members, remote, restart } = yield* three(undefined, smallLog)
      const leads = yield* leader
      const late = (leads + 1) % 3
      yield* kill(late)
      const values = ["a\r\nb", "\"a\"", "a,b", "\0", ""]
      for (const [at, value] of values.entries()) yield* remote.put(`odd/${at}${value}`, value)
      const { node } = members[leads]!
      const { lastIndex } = yield* node.status
      while ((yield* node.status).previousIndex < lastIndex) {
        yield* Effect.delay(remote.put("filler", new Uint8Array(65_536)), 100)
      }
      yield* restart(late)
      const restored = yield* members[late]!.store.list("odd")
      assert.deepStrictEqual(restored.map(valueOf), values)
      assert.deepStrictEqual(restored, yield* members[leads]!.store.list("odd"))
    }).pipe(virtual))
})

describe("the log", () => {
  it.live("stays short while one key is overwritten a million times", () =>
    Effect.gen(function*() {
      const client = yield* Client.Client
      const dkv = yield* Dkv.Dkv
      const puts = Array.from({ length: 2000 }, () => client.put("key", "value", { timeout: "1 minute" }))
      for (let round = 0; round < 500; round++) {
        yield* Effect.all(puts, { ...atOnce, discard: true })
        const { lastIndex, previousIndex } = yield* dkv.status
        assert.isBelow(lastIndex - previousIndex, 200_000)
      }
      assert.isAbove((yield* dkv.status).lastIndex, 1_000_000)
    }).pipe(Effect.provide(Dkv.layerMemory(smallLog))))
})
