/** Users, roles and permissions in the state machine. */
import type { Operation } from "@dkv/protocol"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Access from "../../src/users/Access.ts"
import * as AccessChange from "../../src/users/AccessChange.ts"
import * as Command from "../../src/command/Command.ts"
import { idOfToken } from "../../src/lease/LeaseTable.ts"
import * as Outcome from "../../src/command/Outcome.ts"
import { SortedSet } from "../../src/lease/SortedSet.ts"
import * as Permits from "../../src/rights/Permits.ts"
import { type Permission, Rights } from "../../src/users/Rights.ts"
import * as CallerPrefix from "../../src/command/CallerPrefix.ts"
import { bytes, del, type Machine, open, put, remove, swap } from "../Harness.ts"
import { MapStorage } from "../MapStorage.ts"
import { Dice } from "../Model.ts"
import { stateOf } from "../State.ts"

const change = (wanted: AccessChange.AccessChange): Uint8Array => AccessChange.encode(Command.tag.access, wanted)

/** An administrator, and the user `ann` who reads all keys below `a/` and writes those below `a/w/`. */
const secured: ReadonlyArray<AccessChange.AccessChange> = [
  { _tag: "AddUser", user: "root", hash: "" },
  { _tag: "GrantRole", user: "root", role: "root" },
  { _tag: "AddUser", user: "ann", hash: "" },
  { _tag: "AddRole", role: "a" },
  { _tag: "GrantPermission", role: "a", kind: "read", key: "a/", end: "a0" },
  { _tag: "GrantPermission", role: "a", kind: "write", key: "a/w/", end: "a/w0" },
  { _tag: "GrantRole", user: "ann", role: "a" },
  { _tag: "Enable" }
]

const accessOf = (kv: Machine): Access.Access => kv.reader.access!()!

/** A write of this caller, checked against the present rights or those of `revision`. */
const by = (kv: Machine, caller: Access.Caller, op: Parameters<typeof Command.encode>[0], revision?: number) => {
  const access = accessOf(kv)
  return Command.encodeAll(
    [op],
    CallerPrefix.prefixOf({ ...access, revision: revision ?? access.revision }, caller)
  )[0]!
}

const resultOf = (outcome: Uint8Array): string => {
  const result = Outcome.decode(outcome)
  return result._tag === "Invalid" ? result.reason : result._tag
}

const transaction = (parts: Partial<Operation.Transaction>): Operation.Transaction => ({
  _tag: "Transaction",
  conditions: [],
  success: [],
  failure: [],
  ...parts
})

describe("permissions", () => {
  const permission = (kind: Permission["kind"], key: string, end = ""): Permission => ({ kind, key, end })

  it("cover a range only together and only without a gap", () => {
    const rights = new Rights(false, [
      permission("read", "c", "f"),
      permission("readwrite", "a", "c"),
      permission("read", "k"),
      permission("write", "z", "\0")
    ])
    const mayRead = (from: string, to: string) => rights.mayRead({ from, to })
    assert.isTrue(mayRead("a", "f"))
    assert.isTrue(mayRead("b", "e"))
    assert.isFalse(mayRead("a", "g"))
    assert.isFalse(mayRead("", "b"))
    assert.isTrue(mayRead("k", "k\0"))
    // The permission for one key is not one for all keys from there on (GHSA-xg4h-6gfc-h4m8).
    assert.isFalse(mayRead("k", "l"))
    assert.isFalse(rights.mayWrite({ from: "a", to: "f" }))
    assert.isTrue(rights.mayWrite({ from: "zz", to: "\u0100" }))
  })

  it("are asked for everything that a transaction may do (CVE-2026-33343, CVE-2026-44283)", () => {
    const rights = new Rights(false, [permission("read", "r", "s"), permission("write", "w", "x")])
    const keysOf = (lease: Operation.LeaseId) => {
      const keys = new SortedSet<string>()
      for (const key of lease === 1 ? ["w1"] : lease === 2 ? ["w1", "other"] : []) keys.add(key)
      return keys
    }
    const get = (key: string, end = ""): Operation.Range => ({
      _tag: "Range",
      key: bytes(key),
      end: bytes(end),
      limit: 0,
      reverse: false
    })
    const set = (key: string, more: object = {}): Operation.Step => ({
      _tag: "Put",
      key: bytes(key),
      value: bytes(""),
      ...more
    })
    const cut = (key: string, more: object = {}): Operation.Step => ({
      _tag: "Delete",
      key: bytes(key),
      end: bytes(""),
      ...more
    })
    const condition = (key: string, end = ""): Operation.Condition => ({
      key: bytes(key),
      end: bytes(end),
      target: "version",
      relation: "=",
      expected: 0
    })
    const allowed: ReadonlyArray<Partial<Operation.Transaction>> = [
      { conditions: [condition("r1")], success: [set("w1"), get("r", "s")], failure: [cut("w2")] },
      { success: [set("w1", { lease: 1 }), { _tag: "Revoke", id: 1 }, { _tag: "Grant", id: 9, ttlMillis: 1 }] }
    ]
    const denied: ReadonlyArray<Partial<Operation.Transaction>> = [
      { conditions: [condition("w1")] },
      { conditions: [condition("r", "\0")] },
      { success: [set("r1")] },
      { failure: [set("r1")] },
      { success: [get("w1")] },
      { success: [set("w1", { previous: true })] },
      { success: [cut("w1", { previous: true })] },
      { success: [set("w1", { lease: 2 })] },
      { success: [{ _tag: "Revoke", id: 2 }] }
    ]
    const may = (parts: Partial<Operation.Transaction>) => Permits.transaction(rights, transaction(parts), keysOf)
    for (const parts of allowed) {
      assert.isTrue(may(parts))
      assert.isTrue(may({ failure: [transaction(parts)] }))
    }
    for (const parts of denied) {
      assert.isFalse(may(parts))
      assert.isFalse(may({ success: [set("w1"), transaction({ failure: [transaction(parts)] })] }))
    }
  })
})

describe("with authorization on", () => {
  const start = Effect.gen(function*() {
    const kv = yield* open(new MapStorage())
    yield* kv.applyBytes(secured.map(change))
    return kv
  })

  it.effect("a write needs a user who may make it", () =>
    Effect.gen(function*() {
      const kv = yield* start
      const outcomes = yield* kv.applyBytes([
        by(kv, "ann", put("a/w/1", "x")),
        Command.encode(put("a/w/1", "x")),
        by(kv, undefined, put("b", "x")),
        by(kv, "root", put("b", "x"))
      ])
      assert.deepStrictEqual(outcomes.map(resultOf), ["Put", "PermissionDenied", "Put", "Put"])
    }))

  it.effect("a write is checked again if the rights have changed since", () =>
    Effect.gen(function*() {
      const kv = yield* start
      const { revision } = accessOf(kv)
      // The member that took these writes did not know the present rights.
      const old = (op: Parameters<typeof by>[2]) => by(kv, "ann", op, revision - 1)
      const outcomes = yield* kv.applyBytes([
        old(put("a/w/1", "x")),
        old(put("a/1", "x")),
        old(del("a/w/", "a/w0")),
        old(del("a/w/", "\0")),
        old(swap("a/w/1", "x", 9)),
        old(remove("b", 1)),
        change({ _tag: "RevokeRole", user: "ann", role: "a" }),
        by(kv, "ann", put("a/w/1", "x")),
        change({ _tag: "DeleteUser", user: "ann" }),
        by(kv, "ann", put("a/w/1", "x"))
      ])
      assert.deepStrictEqual(outcomes.map(resultOf), [
        "Put",
        "PermissionDenied",
        "Delete",
        "PermissionDenied",
        "Compared",
        "PermissionDenied",
        "Compared",
        "PermissionDenied",
        "Compared",
        "PermissionDenied"
      ])
    }))

  it.effect("a comparison needs the right to read, and a lease that to write all its keys, when they are applied", () =>
    Effect.gen(function*() {
      const kv = yield* start
      const more: ReadonlyArray<AccessChange.AccessChange> = [
        { _tag: "AddRole", role: "w" },
        { _tag: "GrantPermission", role: "w", kind: "write", key: "w/", end: "w0" },
        { _tag: "AddUser", user: "bob", hash: "" },
        { _tag: "GrantRole", user: "bob", role: "w" }
      ]
      yield* kv.applyBytes(more.map(change))
      const { revision } = accessOf(kv)
      const steps = (caller: string, ...success: ReadonlyArray<Operation.Step>) =>
        Command.encodeTransaction(transaction({ success }), CallerPrefix.prefixOf(accessOf(kv), caller))
      const set = (key: string): Operation.Step => ({ _tag: "Put", key: bytes(key), value: bytes(""), lease: 7 })
      const outcomes = yield* kv.applyBytes([
        by(kv, "bob", swap("w/1", "x", 0), revision - 1),
        by(kv, "bob", put("w/1", "x"), revision - 1),
        steps("bob", { _tag: "Grant", id: 7, ttlMillis: 5000 }, set("w/2")),
        // Meanwhile the lease has a key of somebody else.
        steps("root", set("b")),
        steps("bob", { _tag: "Revoke", id: 7 }),
        steps("bob", set("w/3"))
      ])
      const denied = outcomes.map(([tag]) => tag === Outcome.denied[0])
      assert.deepStrictEqual(denied, [true, false, false, false, true, true])
    }))

  it.effect("nobody locks the last administrator out", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage())
      const run = (wanted: AccessChange.AccessChange) =>
        Effect.map(kv.applyBytes([change(wanted)]), ([outcome]) => Outcome.decodeAccess(outcome!))
      assert.strictEqual(yield* run({ _tag: "Enable" }), "RootMissing")
      yield* run({ _tag: "AddUser", user: "root", hash: "" })
      assert.strictEqual(yield* run({ _tag: "Enable" }), "RootMissing")
      yield* run({ _tag: "GrantRole", user: "root", role: "root" })
      assert.isUndefined(yield* run({ _tag: "Enable" }))
      assert.strictEqual(yield* run({ _tag: "DeleteUser", user: "root" }), "RootNeeded")
      assert.strictEqual(yield* run({ _tag: "RevokeRole", user: "root", role: "root" }), "RootNeeded")
      assert.isUndefined(yield* run({ _tag: "Disable" }))
      assert.isUndefined(yield* run({ _tag: "DeleteUser", user: "root" }))
    }))

  it.effect("a token ends with its lease, at a logout, with its user and at a new password", () =>
    Effect.gen(function*() {
      const kv = yield* start
      const login = (digest: string) => change({ _tag: "Login", user: "ann", digest, hash: "", ttlMillis: 5000 })
      const tokens = () => [...accessOf(kv).tokens.keys()].sort().join("")
      const revoke = Command.encodeTransaction(
        transaction({ success: [{ _tag: "Revoke", id: idOfToken("a") }] }),
        CallerPrefix.prefixOf(accessOf(kv), "root")
      )
      yield* kv.applyBytes(["a", "b", "c"].map(login))
      assert.strictEqual(tokens(), "abc")
      yield* kv.applyBytes([revoke, change({ _tag: "Logout", digest: "b" }), login("d")])
      assert.strictEqual(tokens(), "cd")
      yield* kv.applyBytes([change({ _tag: "SetPassword", user: "ann", hash: "x" }), login("e")])
      assert.strictEqual(tokens(), "e")
      yield* kv.applyBytes([change({ _tag: "DeleteUser", user: "ann" })])
      assert.strictEqual(tokens(), "")
      assert.strictEqual(kv.reader.leases!()!.size, 0)
    }))
})

/** A random command about users, or a write of one of them. */
const randomCommand = (kv: Machine, dice: Dice): Uint8Array => {
  const user = dice.pick(["root", "ann", "bob"])
  const role = dice.pick(["root", "a", "b"])
  const key = dice.pick(["a", "b", "c"])
  const end = dice.pick(["", "b", "\0"])
  const digest = dice.pick(["1", "2", "3", "4"])
  const lease = dice.roll(4) + 1
  const wanted: ReadonlyArray<AccessChange.AccessChange> = [
    { _tag: "AddUser", user, hash: "" },
    { _tag: "SetPassword", user, hash: digest },
    { _tag: "DeleteUser", user },
    { _tag: "GrantRole", user, role },
    { _tag: "GrantRole", user: "root", role: "root" },
    { _tag: "RevokeRole", user, role },
    { _tag: "AddRole", role },
    { _tag: "DeleteRole", role },
    { _tag: "GrantPermission", role, kind: dice.pick(["read", "write", "readwrite"]), key, end },
    { _tag: "RevokePermission", role, key, end },
    { _tag: "Enable" },
    { _tag: "Disable" },
    { _tag: "Login", user, digest, hash: dice.pick(["", "1"]), ttlMillis: 1 },
    { _tag: "Logout", digest },
    { _tag: "OpenSession", session: Access.sessionOf({ index: lease, term: 1 }), user }
  ]
  const which = dice.roll(wanted.length + 6)
  if (which < wanted.length) return change(wanted[which]!)
  if (which === wanted.length) {
    return Command.encodeTransaction(
      transaction({ success: [{ _tag: "Revoke", id: idOfToken(digest) }] }),
      Uint8Array.of(15, 255)
    )
  }
  const caller = dice.pick([undefined, "", "ann", "bob"])
  return by(kv, caller, dice.pick([put(key, "x"), del(key, end), swap(key, "y", 0)]), dice.roll(20))
}

describe("a change of users", () => {
  it("of random bytes never makes the decoder throw", () => {
    const dice = new Dice(5)
    for (const wanted of [...secured, { _tag: "Login", user: "ann", digest: "x", hash: "h", ttlMillis: 9 } as const]) {
      const encoded = change(wanted)
      assert.deepStrictEqual(AccessChange.decode(encoded), wanted)
      for (let round = 0; round < 1000; round++) {
        const damaged = encoded.slice(0, 2 + dice.roll(encoded.length))
        for (let count = 0; count < 2; count++) damaged[1 + dice.roll(damaged.length - 1)] = dice.roll(256)
        AccessChange.decode(damaged)
      }
    }
  })
})

describe("members", () => {
  it.effect("agree, however the commands come in batches, and after a restart (etcd #14571)", () =>
    Effect.gen(function*() {
      for (let seed = 1; seed <= 60; seed++) {
        const dice = new Dice(seed)
        const [one, other] = [new MapStorage(), new MapStorage()]
        const kv = yield* open(one)
        const commands: Array<Uint8Array> = []
        const results: Array<string> = []
        for (let step = 0; step < 80; step++) {
          const command = randomCommand(kv, dice)
          commands.push(command)
          results.push(Buffer.from((yield* kv.applyBytes([command]))[0]!).toString("hex"))
        }
        const found: Array<string> = []
        let index = 0
        while (index < commands.length) {
          const count = dice.roll(30) + 1
          const batch = commands.slice(index, index + count)
          const outcomes = yield* Effect.scoped(
            Effect.flatMap(open(other, { index }), (kv) => Effect.tap(kv.applyBytes(batch), () => kv.machine.flush))
          )
          found.push(...outcomes.map((outcome) => Buffer.from(outcome).toString("hex")))
          index += count
        }
        yield* kv.machine.flush
        assert.deepStrictEqual(found, results, `seed ${seed}`)
        const [a, b] = [stateOf(one), stateOf(other)]
        const isHead = ([key]: readonly [string, string]) => key === "Mraft"
        assert.deepStrictEqual(
          (a.others as Array<readonly [string, string]>).filter((row) => !isHead(row)),
          (b.others as Array<readonly [string, string]>).filter((row) => !isHead(row)),
          `seed ${seed}`
        )
      }
    }))
})
