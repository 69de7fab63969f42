import { Client } from "@dkv/client"
import { DistKv } from "@dkv/member/node"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Logger } from "effect"
import * as Fs from "node:fs"
import { eventually, fast, freeAddress, shareSshKeys, temporary } from "../Durable.ts"

const place = Effect.map(
  Effect.all({ raftDir: temporary, raftBind: freeAddress }),
  (found) => ({ ...found, ...fast, keyType: "ed25519" as const })
)

const tagOf = (effect: Effect.Effect<unknown, { readonly _tag: string }>): Effect.Effect<string> =>
  Effect.match(effect, { onFailure: ({ _tag }) => _tag, onSuccess: () => "success" })

const opened = (options: DistKv.Options, enableSingle: boolean) =>
  Effect.tap(DistKv.make(options), (store) => store.open(enableSingle))

/** The third member joins through the second, which does not lead. */
const three = Effect.fnUntraced(function*(options: Partial<DistKv.Options> = {}) {
  const places = yield* Effect.all([place, place, place])
  yield* shareSshKeys(places.map(({ raftDir }) => raftDir))
  const open = (at: number) => opened({ ...places[at]!, ...options }, at === 0)
  const stores = yield* Effect.all([open(0), open(1), open(2)])
  yield* stores[1].join(places[0].raftBind)
  assert.strictEqual(yield* tagOf(stores[1].join(places[2].raftBind)), "MembershipError", "that one is in no cluster")
  yield* stores[2].join(places[1].raftBind)
  yield* eventually(stores[0].members, ({ members }) => members.every(({ role }) => role === "voter"))
  for (const store of stores) yield* eventually(store.set("k", "first"))
  return { open, places, stores }
})

describe("the calls of distkv", { timeout: 90_000 }, () => {
  it.live("any bytes come back; a missing key can be deleted, and is not found", () =>
    Effect.gen(function*() {
      const store = yield* opened(yield* place, true)
      for (const bytes of [Array.from({ length: 256 }, (_, byte) => byte), []]) {
        yield* store.set("schlüssel/🔑", Uint8Array.from(bytes))
        const changed = yield* store.get("schlüssel/🔑")
        changed.fill(7)
        assert.deepStrictEqual([...yield* store.get("schlüssel/🔑")], bytes)
      }
      yield* store.delete("missing")
      assert.strictEqual(yield* tagOf(store.get("missing")), "KeyNotFoundError")
    }))

  it.live("a second open is \"already opened\", and every call after close is \"shut down\"", () =>
    Effect.gen(function*() {
      const options = yield* place
      const store = yield* DistKv.make(options)
      assert.strictEqual(yield* tagOf(store.get("k")), "NotReadyError")
      const both = yield* Effect.forEach([true, true], (single) => tagOf(store.open(single)), { concurrency: 2 })
      assert.sameMembers(both, ["success", "AlreadyOpenedError"])
      yield* store.close
      const { close, get, getConsistent, join, open, set } = store
      for (const call of [
        open(true),
        get("k"),
        getConsistent("k"),
        set("k", ""),
        store.delete("k"),
        join(options.raftBind),
        close
      ]) {
        assert.strictEqual(yield* tagOf(call), "ShutdownError")
      }
    }))

  it.live("three stores join; get is local, and getConsistent is current after a change of leader", () =>
    Effect.gen(function*() {
      const { places, stores } = yield* three()
      const leader = (yield* stores[0].members).members.find(({ isLeader }) => isLeader)!
      const at = places.findIndex(({ raftBind }) => raftBind === leader.peerAddress)
      const [a, b, c] = [stores[at]!, stores[(at + 1) % 3]!, stores[(at + 2) % 3]!]
      yield* b.delete("k")
      assert.strictEqual(yield* tagOf(c.getConsistent("k")), "KeyNotFoundError")
      yield* a.set("k", "latest")
      yield* a.close
      for (const store of [b, c]) assert.strictEqual(Client.text(yield* store.getConsistent("k")), "latest")
      yield* b.close
      assert.strictEqual(Client.text(yield* c.get("k")), "latest")
      assert.notStrictEqual(yield* tagOf(Effect.timeout(c.getConsistent("k"), 300)), "success")
    }))

  it.live("the log is truncated, copies are kept, and the state survives restarts of one and of all", () =>
    Effect.gen(function*() {
      const { open, places, stores: [a, b, c] } = yield* three({
        backupInterval: 100,
        logMaxBytes: 65_536,
        logRetainEntries: 0
      })
      const files = (name: string) => Fs.readdirSync(`${places[0].raftDir}/data/${name}`).sort()
      const [firstSegment] = files("log")
      yield* c.close
      yield* eventually(
        a.set("large", new Uint8Array(30_000)),
        () =>
          !files("log").includes(firstSegment!) && files("backups").filter((name) => name.endsWith(".dkv")).length >= 2
      )
      const back = yield* open(2)
      yield* back.join(places[1].raftBind)
      assert.lengthOf(yield* eventually(back.get("large")), 30_000)
      yield* a.set("last", "in the log")
      yield* Effect.all([back.close, b.close, a.close])
      for (const store of yield* Effect.forEach([0, 1, 2], open)) {
        assert.strictEqual(Client.text(yield* eventually(store.getConsistent("last"))), "in the log")
        assert.strictEqual(Client.text(yield* store.get("k")), "first")
      }
    }))

  it.live("bad addresses, directories, keys and joins are errors that the program can handle", () =>
    Effect.gen(function*() {
      const [one, other] = yield* Effect.all([place, place])
      const first = yield* opened(one, true)
      assert.strictEqual(yield* tagOf(first.set("", "v")), "ClientError")
      assert.strictEqual(yield* tagOf(first.join(other.raftBind)), "MembershipError")
      const faults: ReadonlyArray<readonly [Partial<DistKv.Options>, string]> = [
        [{ raftBind: one.raftBind }, "TransportError"],
        [{ raftBind: "no address" }, "TransportError"],
        [{ raftDir: one.raftDir }, "DataDirectoryError"],
        [{ backupInterval: -1 }, "MemberRecordError"]
      ]
      for (const [fault, tag] of faults) {
        assert.strictEqual(yield* tagOf((yield* DistKv.make({ ...other, ...fault })).open(true)), tag)
      }
      const stranger = yield* opened({ ...other, joinTimeout: 500 }, false)
      yield* eventually(Effect.flip(stranger.join(one.raftBind)), ({ message }) => message.includes("authorized_keys"))
      const joining = yield* Effect.forkChild(tagOf(stranger.join(one.raftBind)), { startImmediately: true })
      yield* stranger.close
      assert.strictEqual(yield* Fiber.join(joining), "ShutdownError")
      yield* first.set("k", "v")
      yield* first.close
      Fs.writeFileSync(`${one.raftDir}/data/member.json`, "damaged")
      assert.strictEqual(yield* tagOf((yield* DistKv.make(one)).open(true)), "MemberRecordError")
    }))

  it.live("the store logs with debug, and is silent without", () =>
    Effect.gen(function*() {
      for (const debug of [true, false]) {
        let lines = 0
        yield* Effect.flatMap(opened({ ...yield* place, debug }, true), (store) => store.set("k", "v")).pipe(
          Effect.scoped,
          Effect.provide(Logger.layer([Logger.make(() => lines++)]))
        )
        assert.strictEqual(lines > 0, debug)
      }
    }))
})
