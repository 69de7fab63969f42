/** Watches, locks and elections, from the client to a member in this process. */
import { Client, ClientError, Election, Lease, Lock, Transaction } from "@dkv/client"
import { Loopback } from "@dkv/protocol"
import { MemoryNetwork } from "@dkv/transport"
import { assert, describe, it } from "@effect/vitest"
import { Deferred, Effect, Exit, Fiber, Layer, Option, Queue, Scope, Stream } from "effect"
import { Dkv, MemoryParts } from "@dkv/member"

const member = Effect.provide(Layer.fresh(Dkv.layerMemory()))

const names = (
  { changes, revision }: { readonly changes: ReadonlyArray<{ readonly key: Uint8Array }>; revision: number }
) => `${revision} ${changes.map(({ key }) => Client.text(key)).join(" ")}`

describe("a watch", () => {
  it.live("has the changes after a read, and those of one revision together", () =>
    Effect.gen(function*() {
      const client = yield* Client.Client
      yield* client.put("config/a", "1")
      const { revision } = yield* client.page({ prefix: "config/" })
      yield* client.transact({
        then: { one: Transaction.put("config/a", "2"), two: Transaction.put("config/b", "2") }
      })
      yield* client.put("other", "")
      yield* client.delete("config/a")
      const seen = yield* client.watch({ prefix: "config/", afterRevision: revision, withPrevious: true }).pipe(
        Stream.take(2),
        Stream.runCollect
      )
      assert.deepStrictEqual(seen.map(names), [`${revision + 1} config/a config/b`, `${revision + 3} config/a`])
      const [first, second] = seen
      assert.deepStrictEqual(first!.changes.map(({ _tag }) => _tag), ["Put", "Put"])
      assert.strictEqual(second!.changes[0]!._tag, "Delete")
      const previous = second!.changes[0]!.previous
      assert.strictEqual(Client.text(Option.getOrThrow(previous).value), "2")
    }).pipe(member))

  it.live("ends when its next changes are compacted, and says where to go on", () =>
    Effect.gen(function*() {
      const client = yield* Client.Client
      for (const value of ["1", "2", "3"]) yield* client.put("k", value)
      yield* client.compact()
      const error = yield* Effect.flip(Stream.runDrain(client.watch({ key: "k", afterRevision: 1 })))
      assert.strictEqual(error._tag, "Compacted")
      if (error._tag !== "Compacted") return
      const rest = yield* client.watch({ key: "k", afterRevision: error.afterRevision }).pipe(
        Stream.take(1),
        Stream.runCollect
      )
      assert.deepStrictEqual(rest.map(names), ["4 k"])
    }).pipe(member))

  it.live("is one of thousands on a connection, and a program that takes nothing does not stop the others", () =>
    Effect.gen(function*() {
      const client = yield* Client.Client
      const { revision } = yield* client.put("start", "")
      const idle = yield* Deferred.make<void>()
      const slow = yield* client.watch({ prefix: "k", afterRevision: revision }).pipe(
        Stream.mapEffect((event) => Effect.as(Deferred.await(idle), event)),
        Stream.take(3000),
        Stream.runCollect,
        Effect.forkChild
      )
      const count = 3000
      const value = "v".repeat(3000)
      const all = yield* Effect.forkChild(
        Effect.forEach(
          Array.from({ length: count }, (_, at) => `k${at}`),
          (key) => client.watch({ key, afterRevision: revision }).pipe(Stream.take(1), Stream.runCollect),
          { concurrency: "unbounded" }
        )
      )
      for (let at = 0; at < count; at++) yield* client.put(`k${at}`, value)
      assert.deepStrictEqual(
        (yield* Fiber.join(all)).map((seen) => seen.map(names)),
        Array.from({ length: count }, (_, at) => [`${revision + at + 1} k${at}`])
      )
      yield* Deferred.succeed(idle, undefined)
      assert.deepStrictEqual(
        (yield* Fiber.join(slow)).map(names),
        Array.from({ length: count }, (_, at) => `${revision + at + 1} k${at}`)
      )
    }).pipe(member))

  it.live("says at once what is wrong with its range", () =>
    Effect.gen(function*() {
      const client = yield* Client.Client
      for (const options of [{ key: "" }, { key: "a", prefix: "a" }, { from: "b", to: "a" }, { afterRevision: -1 }]) {
        const error = yield* Effect.flip(Stream.runDrain(client.watch(options)))
        assert.strictEqual(error._tag === "ClientError" ? error.reason : error._tag, "Invalid", JSON.stringify(options))
      }
    }).pipe(member))

  it.live("ends when another cluster answers at its address, and `follow` reads again", () =>
    Effect.gen(function*() {
      const shared = yield* Layer.build(Layer.merge(MemoryNetwork.MemoryNetwork.layer, Loopback.Loopback.layer))
      const addresses = { clientAddress: "clients", peerAddress: "peers" }
      const start = Effect.gen(function*() {
        const scope = yield* Scope.make()
        const layer = Dkv.layer({ ...addresses, name: "a" }, MemoryParts.make(addresses))
        yield* Layer.buildWithScope(Layer.fresh(layer), scope).pipe(Effect.provide(shared))
        return Scope.close(scope, Exit.void)
      })
      const stop = yield* start
      const outside = Client.layerLoopback({ endpoints: [addresses.clientAddress] }).pipe(
        Layer.provide(Layer.succeedContext(shared))
      )
      yield* Effect.gen(function*() {
        const client = yield* Client.Client
        yield* client.put("of", "the first")
        const states = yield* Queue.unbounded<ReadonlyArray<string>>()
        yield* client.follow({ prefix: "" }).pipe(
          Stream.runForEach((state) => Queue.offer(states, [...state.keys()])),
          Effect.forkScoped
        )
        const began = yield* Deferred.make<void>()
        const watching = yield* client.watch().pipe(
          Stream.runForEach(() => Deferred.succeed(began, undefined)),
          Effect.flip,
          Effect.forkChild
        )
        yield* Effect.raceFirst(
          Effect.forever(Effect.andThen(client.put("of", "the first"), Effect.sleep("10 millis"))),
          Deferred.await(began)
        )
        assert.deepStrictEqual(yield* Queue.take(states), ["of"])
        yield* stop
        const stopSecond = yield* start
        yield* Effect.addFinalizer(() => stopSecond)
        assert.strictEqual((yield* Fiber.join(watching))._tag, "Compacted")
        let state = yield* Queue.take(states)
        while (state.length > 0) state = yield* Queue.take(states)
        yield* client.put("after", "")
        assert.deepStrictEqual(yield* Queue.take(states), ["after"])
      }).pipe(Effect.provide(outside))
    }).pipe(Effect.scoped))

  it.live("can follow the whole state of a range", () =>
    Effect.gen(function*() {
      const client = yield* Client.Client
      yield* client.put("config/a", "1")
      const ready = yield* Deferred.make<void>()
      const states = yield* client.follow({ prefix: "config/" }).pipe(
        Stream.map((keys) => [...keys].map(([key, { value }]) => `${key}=${Client.text(value)}`).join(" ")),
        Stream.tap(() => Deferred.succeed(ready, undefined)),
        Stream.takeUntil((state) => state === "config/b=2"),
        Stream.runCollect,
        Effect.forkChild
      )
      yield* Deferred.await(ready)
      yield* client.put("config/b", "2")
      yield* client.delete("config/a")
      const seen = yield* Fiber.join(states)
      assert.strictEqual(seen[0], "config/a=1")
      assert.strictEqual(seen.at(-1), "config/b=2")
    }).pipe(member))
})

describe("a lock", () => {
  it.live("is given in the order in which it was asked for, with growing tokens", () =>
    Effect.gen(function*() {
      const order: Array<number> = []
      const tokens: Array<number> = []
      const free = yield* Deferred.make<void>()
      const held = yield* Deferred.make<void>()
      const first = yield* Effect.forkChild(
        Lock.withLock("l", Effect.andThen(Deferred.succeed(held, undefined), Deferred.await(free)))
      )
      yield* Deferred.await(held)
      const client = yield* Client.Client
      const others: Array<Fiber.Fiber<void, unknown>> = []
      for (let at = 0; at < 5; at++) {
        others.push(
          yield* Effect.forkChild(Lock.withLock("l", ({ token }) =>
            Effect.sync(() => {
              order.push(at)
              tokens.push(token)
            })))
        )
        while ((yield* client.count({ prefix: "l/" })) < at + 2) yield* Effect.sleep(5)
      }
      yield* Deferred.succeed(free, undefined)
      yield* Fiber.joinAll([first, ...others])
      assert.deepStrictEqual(order, [0, 1, 2, 3, 4])
      assert.deepStrictEqual(tokens, [...tokens].sort((a, b) => a - b))
      assert.strictEqual(yield* client.count({ prefix: "l/" }), 0)
    }).pipe(member))

  it.live("that is not wanted any more leaves nothing behind", () =>
    Effect.gen(function*() {
      const client = yield* Client.Client
      yield* Effect.scoped(Effect.gen(function*() {
        const lease = yield* Lease.make()
        yield* Lock.make("l", { lease })
        // In one scope with the lock that is held, and with its lease.
        for (const options of [{}, { lease }]) {
          assert.isTrue(Option.isNone(yield* Effect.timeoutOption(Lock.make("l", options), 100)))
          assert.strictEqual(yield* client.count({ prefix: "l/" }), 1)
        }
      }))
      assert.strictEqual(yield* client.count({ prefix: "l/" }), 0)
    }).pipe(member))

  it.live("is lost when somebody deletes its key, and its work is interrupted", () =>
    Effect.gen(function*() {
      const client = yield* Client.Client
      const key = yield* Deferred.make<string>()
      const work = yield* Effect.forkChild(
        Effect.flip(Lock.withLock("l", (lock) => Effect.andThen(Deferred.succeed(key, lock.key), Effect.never)))
      )
      yield* client.delete(yield* Deferred.await(key))
      assert.strictEqual((yield* Fiber.join(work))._tag, "LeaseLost")
    }).pipe(member))

  it.live("on a shared lease is free again as soon as the cluster answers", () =>
    Effect.gen(function*() {
      const client = yield* Client.Client
      const lease = yield* Lease.make()
      let outages = 3
      const failing: typeof client = {
        ...client,
        transact: (transaction, options) =>
          "own" in (transaction.then ?? {}) && outages-- > 0
            ? Effect.fail(new ClientError({ reason: "Unavailable", message: "" }))
            : client.transact(transaction, options)
      }
      yield* Lock.withLock("l", Effect.void, { lease }).pipe(Effect.provideService(Client.Client, failing))
      yield* Lock.withLock("l", Effect.void)
      assert.isBelow(outages, 0)
    }).pipe(Effect.scoped, member))

  it.live("#21: a holder that was paused for longer than its lease writes after the next one (Jepsen, etcd 3.4.3)", () =>
    Effect.gen(function*() {
      const client = yield* Client.Client
      const scope = yield* Scope.make()
      const paused = yield* Scope.provide(Lock.make("l"), scope)
      // It sleeps, and does not notice that its time is over.
      yield* client.revokeLease(paused.lease)
      yield* Lock.withLock(
        "l",
        ({ isHeld }) => client.transact({ if: [isHeld], then: { put: Transaction.put("data", "new") } })
      )
      const late = yield* client.transact({ if: [paused.isHeld], then: { put: Transaction.put("data", "late") } })
      assert.deepStrictEqual([late.succeeded, yield* client.getString("data")], [false, Option.some("new")])
      // Without the condition the lock alone does not help.
      yield* client.put("data", "late")
      assert.deepStrictEqual(yield* client.getString("data"), Option.some("late"))
      yield* Scope.close(scope, Exit.void)
    }).pipe(member))
})

describe("an election", () => {
  it.live("lets a leader resign and go on with other work", () =>
    Effect.gen(function*() {
      const lease = yield* Lease.make()
      for (const options of [{}, { lease }]) {
        const done = yield* Election.withLeadership(
          "e",
          "me",
          ({ resign }) => Effect.as(Effect.andThen(resign, Effect.sleep(100)), "done"),
          options
        )
        assert.strictEqual(done, "done")
      }
    }).pipe(Effect.scoped, member))

  it.live("has one leader, whom the others see, and the next one when it resigns", () =>
    Effect.gen(function*() {
      const seen: Array<string | undefined> = []
      const valueOf = Option.match({
        onNone: () => undefined,
        onSome: ({ value }: Client.KeyValue) => Client.text(value)
      })
      const watching = yield* Election.observe("e").pipe(
        Stream.map(valueOf),
        Stream.takeUntil((value) => {
          seen.push(value)
          return value === "two"
        }),
        Stream.runDrain,
        Effect.forkChild
      )
      while (seen.length === 0) yield* Effect.sleep(5)
      yield* Effect.scoped(Effect.gen(function*() {
        const one = yield* Election.campaign("e", "one")
        const two = yield* Effect.forkChild(Election.campaign("e", "two"))
        yield* one.proclaim("uno")
        assert.strictEqual(valueOf(yield* Election.leader("e")), "uno")
        while (seen.at(-1) !== "uno") yield* Effect.sleep(5)
        yield* one.resign
        yield* Fiber.join(two)
        assert.strictEqual((yield* Effect.flip(one.proclaim("again")))._tag, "LeaseLost")
        yield* Fiber.join(watching)
      }))
      assert.deepStrictEqual(seen.filter((value) => value !== "one"), [undefined, "uno", "two"])
      assert.strictEqual(valueOf(yield* Election.leader("e")), undefined)
    }).pipe(member))
})
