/** Users and authorization on several members. */
import { Access } from "@dkv/kv"
import type { Admin } from "@dkv/protocol"
import type { RaftError } from "@dkv/raft"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { makeDisk } from "@dkv/fixtures/Disks"
import { isUp, listOf, makeWorld, names, services, stop } from "@dkv/fixtures/Members"
import { passing, until } from "@dkv/fixtures/VirtualTime"

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)
const put = { _tag: "Put", key: bytes("k"), value: bytes("v") } as const
const options = { timeoutMillis: 5000 }

/** Two members with data and a witness. The user `ann` may do everything, and needs no password. */
const secured = Effect.gen(function*() {
  const { start } = yield* makeWorld
  const disk = makeDisk()
  const list = listOf(names)
  const members = [
    yield* start("dkv-0", list, { disk }),
    yield* start("dkv-1", list),
    yield* start("dkv-2", list, { witness: true })
  ] as const
  for (const member of members) yield* until(isUp(member))
  const { client } = yield* services(members[0])
  const changes: ReadonlyArray<Admin.AccessChange> = [
    { _tag: "AddUser", user: "root", password: "" },
    { _tag: "GrantRole", user: "root", role: "root" },
    { _tag: "AddUser", user: "ann", password: "" },
    { _tag: "GrantRole", user: "ann", role: "root" },
    { _tag: "AddUser", user: "bob", password: "" },
    { _tag: "Enable" }
  ]
  for (const change of changes) yield* passing(client.changeAccess(change))
  let first = members[0]
  const again = Effect.fnUntraced(function*(disableAuth: boolean) {
    yield* stop(first)
    first = yield* start("dkv-0", list, { disk, disableAuth })
    yield* until(isUp(first))
    return yield* services(first)
  })
  return { again, all: yield* Effect.forEach(members, services), client }
})

describe("with authorization on", () => {
  it.effect("keys with a time to live end on time, alone or together", () =>
    Effect.gen(function*() {
      const { client } = yield* secured
      for (const keys of [["a"], ["b", "c"]]) {
        yield* passing(Effect.gen(function*() {
          yield* Effect.forEach(keys, (key) => client.put(key, "", { ttl: 1000 }), { concurrency: 2 })
          yield* Effect.sleep(1500)
          for (const key of keys) assert.strictEqual((yield* client.get(key))._tag, "None")
        }))
      }
    }))

  it.effect("a witness sends every user to another member, and still serves its own program", () =>
    Effect.gen(function*() {
      const { all } = yield* secured
      const { kv } = all[2]!
      for (const caller of ["", "ann"]) {
        const error = yield* passing(Effect.flip(kv.write([put], { ...options, caller })))
        assert.strictEqual(error.reason, "Witness")
        const more = kv.transact!([{ _tag: "Transaction", conditions: [], success: [put], failure: [] }], {
          ...options,
          caller
        })
        assert.strictEqual((yield* passing(Effect.flip(more))).reason, "Witness")
      }
      const [written] = yield* passing(kv.write([put], options))
      assert.strictEqual(written!._tag, "Put")
    }))

  it.effect("nobody gets the results of another user's client session", () =>
    Effect.gen(function*() {
      const { all, client } = yield* secured
      const { kv, node } = all[0]!
      const session = yield* passing(node.openSession())
      yield* passing(kv.accounts!.change(
        { _tag: "OpenSession", session: Access.sessionOf(session), user: "ann" },
        options
      ))
      const stamp = { session, lowestUnanswered: 1, runs: [{ sequence: 1, count: 1 }] }
      const by = (caller: string) =>
        Effect.map(
          Effect.result(passing(kv.write([put], { ...options, caller, session: stamp }))),
          (result) => result._tag === "Success" ? result.success[0]!._tag : "refused"
        )
      assert.strictEqual(yield* by("ann"), "Put")
      assert.strictEqual(yield* by("ann"), "Put")
      assert.notStrictEqual(yield* by("bob"), "Put")
      assert.notStrictEqual(yield* by(""), "Put")
      yield* passing(client.changeAccess({ _tag: "Disable" }))
      assert.strictEqual(yield* by("bob"), "Put")
    }))

  it.effect("a call that needs a login gets no rights if it is turned off while the call waits", () =>
    Effect.gen(function*() {
      const { kv } = (yield* secured).all[1]!
      const asStranger = { ...options, caller: "", needsLogin: true, consistency: "linearizable" } as const
      const range = { _tag: "Range", key: put.key, end: new Uint8Array(), limit: 0, reverse: false } as const
      const refusalOf = (call: Effect.Effect<ReadonlyArray<{ readonly _tag: string }>, RaftError>) =>
        Effect.flip(Effect.repeat(call, { while: ([result]) => result!._tag === "Invalid" }))
      const [write, read] = yield* passing(Effect.all([
        refusalOf(kv.write([put], asStranger)),
        refusalOf(kv.read([range], asStranger)),
        kv.accounts!.change({ _tag: "Disable" }, options)
      ], { concurrency: "unbounded" }))
      for (const { message } of [write, read]) assert.include(message, "authorization was turned off")
    }))

  it.effect("a member with disableAuth turns it off for the whole cluster", () =>
    Effect.gen(function*() {
      const { again, all } = yield* secured
      const { present } = all[1]!.kv.accounts!
      yield* until(Effect.sync(() => present()?.isEnabled === true))
      yield* again(true)
      yield* until(Effect.sync(() => present()?.isEnabled === false))
      assert.isTrue(present()!.users.has("ann"))
    }))

  it.effect("a disableAuth that is left in the settings does not turn it off at a restart", () =>
    Effect.gen(function*() {
      const { again, all } = yield* secured
      const { client, kv } = all[1]!
      const { present } = kv.accounts!
      const isOff = Effect.sync(() => present()?.isEnabled === false)
      yield* again(true)
      yield* until(isOff)
      yield* passing(client.changeAccess({ _tag: "Enable" }))
      yield* again(true)
      yield* passing(Effect.sleep("20 seconds"))
      assert.isFalse(yield* isOff)
      yield* again(false)
      yield* again(true)
      yield* until(isOff)
    }))
})
