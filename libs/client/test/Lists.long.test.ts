/** The lists of the client, each at its limit. */
import { Transaction } from "@dkv/client"
import { Limits as KvLimits } from "@dkv/kv"
import type { AccessChange } from "@dkv/kv"
import { assert, describe, it } from "@effect/vitest"
import { Array as Arr, Effect, Option } from "effect"
import { inVirtualTime, start } from "@dkv/fixtures/Members"

const numbered = (count: number, length: number) =>
  Array.from({ length: count }, (_, at) => `${at}`.padStart(length, "0"))

const patient = { timeout: 100_000 }

describe("a list at its limit", () => {
  it.effect("has all users and roles, their roles and their permissions", () =>
    inVirtualTime(Effect.gen(function*() {
      const { client, kv } = yield* (yield* start("a")).ready
      const [users, roles] = [numbered(KvLimits.usersMax, 128), numbered(KvLimits.rolesMax, 128)]
      const keys = numbered(KvLimits.permissionsMax, KvLimits.keyBytesMax)
      const changes: ReadonlyArray<AccessChange> = [
        ...users.map((user) => ({ _tag: "AddUser", user, hash: "" }) as const),
        ...roles.map((role) => ({ _tag: "AddRole", role }) as const),
        ...roles.slice(0, 2000).map((role) => ({ _tag: "GrantRole", user: users[1]!, role }) as const),
        ...keys.map((key) =>
          ({ _tag: "GrantPermission", role: roles[1]!, kind: "read", key, end: `${key.slice(1)}z` }) as const
        )
      ]
      const change = (change: AccessChange) => kv.accounts!.change(change, { timeoutMillis: 100_000 })
      assert.isTrue(
        (yield* Effect.forEach(changes, change, { concurrency: 500 })).every((refusal) => refusal === undefined)
      )
      const found = yield* client.access(patient)
      assert.deepStrictEqual([found.users.map(({ name }) => name), found.roles.map(({ name }) => name)], [users, roles])
      assert.deepStrictEqual(found.users[1]!.roles, roles.slice(0, 2000))
      assert.deepStrictEqual(found.roles[1]!.permissions.map(({ key }) => Buffer.from(key).toString()), keys)
    })))

  it.effect("has all leases", () =>
    inVirtualTime(Effect.gen(function*() {
      const { client } = yield* (yield* start("a")).ready
      // 7919 is prime to the limit, so these are all ids up to it, in no order.
      const ids = Array.from({ length: KvLimits.leasesMax }, (_, at) => 1 + at * 7919 % KvLimits.leasesMax)
      for (const some of Arr.chunksOf(ids, 1000)) {
        yield* client.transact({ then: { ...some.map((id) => Transaction.grant(id, "1 hour")) } as {} }, patient)
      }
      const found = yield* client.leases(patient)
      assert.lengthOf(found, KvLimits.leasesMax)
      assert.isTrue(found.every((id, at) => id === at + 1))
    })))

  it.effect("has all keys of a lease", () =>
    inVirtualTime(Effect.gen(function*() {
      const { client } = yield* (yield* start("a")).ready
      const { id } = yield* client.grantLease("1 hour")
      const keys = numbered(KvLimits.leaseKeysMax, 500)
      yield* Effect.forEach(keys.toReversed(), (key) => client.put(key, "", { lease: id, ...patient }), {
        concurrency: 500
      })
      const found = Option.getOrThrow(yield* client.lease(id, patient))
      assert.deepStrictEqual(found.keys.map((key) => Buffer.from(key).toString()), keys)
    })))
})
