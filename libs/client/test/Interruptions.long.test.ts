/** Every public call of the client, interrupted at each of its steps. */
import { Client, deleteAll, Election, Lease, Lock, SchemaStore, Store, Transaction } from "@dkv/client"
import { DkvKeyValueStore } from "@dkv/client/persistence"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Option, Schema, Stream } from "effect"
import type { Scope } from "effect"
import * as Interruptions from "@dkv/testing/Interruptions"
import { connect, type Service } from "@dkv/fixtures/Clients"
import { inVirtualTime, start } from "@dkv/fixtures/Members"

describe("the helper", () => {
  it.effect("finds the step between a change and the effect that undoes it", () =>
    Effect.gen(function*() {
      let count = 0
      const [up, down] = [Effect.sync(() => count++), Effect.sync(() => count--)]
      yield* Interruptions.atEachStep(Effect.acquireUseRelease(up, () => Effect.yieldNow, () => down))
      assert.strictEqual(count, 0)
      const { exit } = yield* Interruptions.atEachStep(Effect.andThen(up, Effect.ensuring(Effect.yieldNow, down)))
      assert.isAbove(count, 0)
      assert.isTrue(Exit.isSuccess(exit))
    }))
})

type Call = (client: Service, lease: Lease.Lease) => Effect.Effect<unknown, unknown, Client.Client | Scope.Scope>

/** The member refuses these calls, which is as good an end as any. */
const refused = (call: Effect.Effect<unknown, { readonly reason: string }>) =>
  Effect.catchIf(call, ({ reason }) => reason === "Refused" || reason === "Invalid", () => Effect.void)

/** The type makes sure that no call is missing. */
const ofService: Readonly<Record<keyof Service, Call>> = {
  put: (client) => client.put("k", "v"),
  get: (client) => client.get("k"),
  getString: (client) => client.getString("k", { consistency: "stale" }),
  getMany: (client) => Effect.andThen(client.getMany(["k", "l"]), client.getMany(["k", "l"], { consistency: "stale" })),
  increment: (client) => client.increment("count"),
  alarms: (client) => client.alarms(),
  raiseAlarm: (client) => refused(client.raiseAlarm({ kind: "NoSpace", member: "none" })),
  disarmAlarm: (client) => client.disarmAlarm({ kind: "NoSpace" }),
  erase: (client) => client.erase(1),
  skipTo: (client) => client.skipTo(1),
  hash: (client) => client.hash(),
  delete: (client) => client.delete("gone"),
  deleteRange: (client) => client.deleteRange({ prefix: "gone" }),
  stream: (client) => Stream.runDrain(client.stream({ pageSize: 1 })),
  page: (client) => client.page({}),
  count: (client) => client.count(),
  compareAndSwap: (client) => client.compareAndSwap("k", 0, "w"),
  compareAndDelete: (client) => client.compareAndDelete("k", 1),
  transact: (client) => client.transact({ then: { put: Transaction.put("k", "v") } }),
  grantLease: (client) => client.grantLease(2000),
  revokeLease: (client) => refused(client.revokeLease(7)),
  renewLease: (client, { id }) => client.renewLease(id),
  lease: (client, { id }) => client.lease(id),
  leases: (client) => client.leases(),
  allLeases: (client) => client.allLeases(),
  watch: (client) => Stream.runHead(client.watch({ key: "k", afterRevision: 1 })),
  requestProgress: (client) => client.requestProgress(),
  follow: (client) => Stream.runHead(client.follow({ key: "k" })),
  compact: (client) => refused(client.compact(1)),
  staleBackup: (client) => Effect.ignore(Stream.runDrain(client.staleBackup)),
  backup: (client) => Effect.ignore(Stream.runDrain(client.backup)),
  status: (client) => client.status,
  members: (client) => client.members(),
  joinMember: (client) => refused(client.joinMember({ name: "", peerAddress: "" })),
  leaveMember: (client) => refused(client.leaveMember("none")),
  promoteMember: (client) => refused(client.promoteMember("none")),
  updateMember: (client) => refused(client.updateMember("none", {})),
  clusterSettings: (client) => client.clusterSettings(),
  transferLeader: (client) => refused(client.transferLeader(Option.some("none"))),
  access: (client) => client.access(),
  changeAccess: (client) => refused(client.changeAccess({ _tag: "DeleteUser", user: "none" })),
  logIn: (client) => refused(client.logIn()),
  logOut: (client) => client.logOut(new Uint8Array(32))
}

const onTop: Readonly<Record<string, Call>> = {
  deleteAll: (client) => deleteAll(client, { prefix: "gone" }),
  "Lease.make": () => Lease.make({ ttl: 2000 }),
  "Lock.withLock": () => Lock.withLock("turn", Effect.yieldNow, { ttl: 2000 }),
  "Lock.make with a given lease": (_, lease) => Lock.make("turn", { lease }),
  "Lock.make behind another holder": (_, lease) =>
    Effect.all([Lock.withLock("turn", Effect.sleep(10), { lease }), Lock.withLock("turn", Effect.void, { lease })], {
      concurrency: 2
    }),
  "Lock.tryMake": (_, lease) => Lock.tryMake("turn", { lease }),
  "Election.campaign": () =>
    Effect.flatMap(
      Election.campaign("turn", "a", { ttl: 2000 }),
      (leader) => Effect.andThen(leader.proclaim("b"), leader.resign)
    ),
  "Election.tryCampaign": () => Election.tryCampaign("turn", "a", { ttl: 2000 }),
  "Election.leader and observe": () =>
    Effect.andThen(Election.leader("turn"), Stream.runHead(Election.observe("turn"))),
  "SchemaStore.modify": () =>
    Effect.flatMap(SchemaStore.makeString(Schema.String, { prefix: "" }), ({ modify }) => modify("k", () => "v")),
  "KeyValueStore.modify": () =>
    Effect.flatMap(DkvKeyValueStore.make({ prefix: "" }), ({ modify }) => modify("k", () => "v")),
  "Store.watchTree": () => Effect.flatMap(Store.make, (store) => Stream.runHead(store.watchTree("/"))),
  "a lock of a Store": () =>
    Effect.gen(function*() {
      const locker = yield* (yield* Store.make).newLock("turn", { ttl: 2000 })
      yield* Effect.andThen(locker.lock(), locker.unlock)
      yield* locker.withLock(Effect.void)
    })
}

describe("a client goes on working, and leaves nothing behind, after an interruption at any step of", () => {
  for (const [name, call] of Object.entries({ ...ofService, ...onTop })) {
    it.effect(name, () =>
      inVirtualTime(
        Effect.gen(function*() {
          yield* (yield* start("a")).ready
          const { client, close, open } = yield* connect({ endpoints: ["a"] })
          yield* Effect.gen(function*() {
            const lease = yield* Lease.make()
            yield* client.put("k", "v")
            const { exit, steps } = yield* Interruptions.atEachStep(
              Effect.scoped(Effect.suspend(() => call(client, lease)))
            )
            yield* exit
            assert.isAbove(steps, 3)
            // Longer than an interrupted lock may take to remove its key.
            yield* Effect.sleep(6000)
            assert.strictEqual(yield* client.count({ prefix: "turn" }), 0)
            assert.deepStrictEqual(yield* client.leases(), [lease.id])
            assert.isAbove(yield* client.renewLease(lease.id), 0)
            yield* Effect.scoped(Effect.all([ofService.put, ofService.watch].map((call) => call(client, lease))))
          }).pipe(Effect.scoped, Effect.provideService(Client.Client, client))
          yield* close
          yield* Effect.sleep(100)
          assert.deepStrictEqual(open(), [])
        }),
        6000
      ))
  }
})
