/** Leases from the client to the leader, through a member that does not lead. */
import { Client, Lease, Transaction } from "@dkv/client"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Option, Scope } from "effect"
import * as Dkv from "../../src/Dkv.ts"
import { peers, running } from "@dkv/fixtures/Members"
import { passing } from "@dkv/fixtures/VirtualTime"

/** A lease whose scope closes while virtual time passes. */
const held = Effect.fnUntraced(function*(client: Client.Client["Service"]) {
  const scope = yield* Scope.make()
  const lease = yield* passing(
    Lease.make({ ttl: "4 seconds" }).pipe(
      Effect.provideService(Client.Client, client),
      Effect.provideService(Scope.Scope, scope)
    )
  )
  return { lease, release: passing(Scope.close(scope, Exit.void)) }
})

describe("a lease", () => {
  it.effect("is renewed through a follower, outlives the leader, and goes with its holder", () =>
    Effect.gen(function*() {
      const { all, leads, network } = yield* running
      const old = yield* leads
      const { client } = all[(old + 1) % 3]!
      const { lease, release } = yield* held(client)
      yield* passing(client.put("service", "here", { lease: lease.id }))
      const isThere = Effect.map(passing(client.get("service")), Option.isSome)
      yield* passing(Effect.sleep("20 seconds"))
      const before = yield* isThere
      yield* network.partition([peers[old]!], peers)
      yield* passing(Effect.sleep("20 seconds"))
      const after = yield* isThere
      const leases = yield* passing(client.leases())
      yield* release
      assert.deepStrictEqual([before, after, yield* isThere], [true, true, false])
      assert.deepStrictEqual(leases, [lease.id])
    }).pipe(Effect.scoped))

  it.effect("is lost when it cannot be renewed, and its work is interrupted by then", () =>
    Effect.gen(function*() {
      const { all, leads, network } = yield* running
      const holder = ((yield* leads) + 1) % 3
      const { lease, release } = yield* held(all[holder]!.client)
      yield* network.partition([peers[holder]!], peers)
      const ended = yield* passing(Effect.timeoutOption(Effect.flip(lease.whileHeld(Effect.never)), "4100 millis"))
      yield* passing(Effect.sleep("4 seconds"))
      const leases = yield* passing(all[yield* leads]!.client.leases())
      yield* release
      assert.strictEqual(Option.getOrUndefined(ended)?._tag, "LeaseLost")
      assert.deepStrictEqual(leases, [])
    }).pipe(Effect.scoped))

  it.live("is shown with all of its keys, and among all others, however many there are", () =>
    Effect.gen(function*() {
      const client = yield* Client.Client
      /** Carries out 1000 operations at a time. */
      const all = (count: number, step: (at: number) => Transaction.Step<unknown>) =>
        Effect.forEach(Array.from({ length: Math.ceil(count / 1000) }, (_, part) => part * 1000), (start) => {
          const steps = Array.from(
            { length: Math.min(1000, count - start) },
            (_, at) => [at, step(start + at)] as const
          )
          return client.transact({ then: Object.fromEntries(steps) })
        })
      yield* all(4500, (at) => Transaction.grant(at + 1, "1 minute"))
      const nameOf = (at: number) => `${String(at).padStart(5, "0")}${"k".repeat(60)}`
      yield* all(2500, (at) => Transaction.put(nameOf(at), "", { lease: 7 }))
      const lease = Option.getOrThrow(yield* client.lease(7))
      assert.deepStrictEqual(lease.keys.map(Client.text), Array.from({ length: 2500 }, (_, at) => nameOf(at)))
      assert.deepStrictEqual(yield* client.leases(), Array.from({ length: 4500 }, (_, at) => at + 1))
    }).pipe(Effect.provide(Dkv.layerMemory())))
})
