import { Actors } from "@dkv/hosting"
import { Client } from "@dkv/client"
import { assert, it } from "@effect/vitest"
import { Cause, Clock, Effect, Exit, Fiber, Layer, Option, Queue, Schema, Stream } from "effect"
import { PersistedQueue } from "effect/persistence"
import { Rpc } from "effect/rpc"
import { Actor, Commit } from "../src/index.ts"
import * as Limits from "@dkv/shards/base/Limits"
import { DkvPersistedQueue } from "../src/persistence.ts"
import * as Runners from "./Runners.ts"
import { failureOf, inVirtualTime } from "./Virtual.ts"

class TooLittle extends Schema.TaggedError<TooLittle>()("TooLittle", { balance: Schema.Int }) {}

const Account = Actor.make("Account", {
  state: Schema.Struct({ balance: Schema.Int }),
  initial: { balance: 0 },
  calls: [
    Rpc.make("Deposit", { payload: { amount: Schema.Int }, success: Schema.Int }),
    Rpc.make("Pay", { payload: { to: Schema.String, amount: Schema.Int }, error: TooLittle }),
    Rpc.make("Later", { payload: { amount: Schema.Int, seconds: Schema.Int } }),
    Rpc.make("Balance", { success: Schema.Int }),
    Rpc.make("Count"),
    Rpc.make("Close"),
    Rpc.make("Die"),
    Rpc.make("Large", { success: Schema.String })
  ]
})

const accounts = (seen: Array<string> = []) =>
  Account.toLayer((self) => ({
    Deposit: ({ amount }) => Effect.map(self.set({ balance: self.state.balance + amount }), () => self.state.balance),
    Pay: Effect.fnUntraced(function*({ amount, to }) {
      const { balance } = self.state
      yield* self.set({ balance: balance - amount })
      yield* Account.send(to).Deposit({ amount })
      if (balance < amount) return yield* new TooLittle({ balance })
    }),
    Later: ({ amount, seconds }) => self.after(seconds * 1000).Deposit({ amount }),
    Balance: () => Effect.succeed(self.state.balance),
    Count: Effect.fnUntraced(function*() {
      const before = Option.getOrElse(yield* Commit.getString("count"), () => "0")
      yield* Commit.put("count", String(Number(before) + 1))
    }),
    Close: () => self.clear,
    Die: () => Effect.andThen(self.set({ balance: -seen.push("died") }), Effect.die("no luck")),
    Large: () => Effect.as(self.set({ balance: -1 }), "x".repeat(Limits.recordBytesMax))
  }), { attempts: 5, deadLetters: true })

const balanceOf = (id: string) => Effect.map(Account.state(id), ({ balance }) => balance)
const ids = Array.from({ length: 12 }, (_, at) => `account/${at}`)

it.live("an actor runs on a member in memory", () =>
  Effect.gen(function*() {
    assert.strictEqual(yield* Account.call("ann").Deposit({ amount: 5 }), 5)
  }).pipe(Effect.provide(Layer.provideMerge(accounts(), Actors.layerMemory))))

it.effect("a call is one commit with its state and its messages, and an error commits nothing", () =>
  inVirtualTime(Effect.gen(function*() {
    const { client, process } = yield* Runners.make
    yield* process(accounts())
    const { run } = yield* process()
    yield* run(Account.call("ann").Deposit({ amount: 5 }))
    const revision = Effect.map(client.page({ limit: 1 }), (page) => page.revision)
    const before = yield* revision
    const error = yield* run(Effect.flip(Account.call("ann").Pay({ to: "bob", amount: 6 })))
    assert.deepStrictEqual(error, new TooLittle({ balance: 5 }))
    assert.strictEqual(yield* run(Account.call("ann").Balance()), 5)
    assert.strictEqual(yield* revision, before)
    yield* run(Account.call("ann").Deposit({ amount: 1 }))
    assert.strictEqual(yield* revision, before + 1)
    yield* run(Account.call("ann").Pay({ to: "bob", amount: 6 }))
    yield* run(Runners.until(balanceOf("bob"), (balance) => balance === 6))
    assert.strictEqual(yield* run(balanceOf("ann")), 0)
  })))

it.effect("a call does not overtake what its process has sent", () =>
  inVirtualTime(Effect.gen(function*() {
    const { process } = yield* Runners.make
    const { run } = yield* process()
    for (let count = 0; count < 5; count++) yield* run(Account.send("ann").Deposit({ amount: 1 }))
    const balance = yield* Effect.forkChild(run(Account.call("ann").Balance()))
    yield* process(accounts())
    assert.strictEqual(yield* Fiber.join(balance), 5)
  })))

it.effect("an idempotency key repeats the first result, for calls and sends, until its time is over", () =>
  inVirtualTime(Effect.gen(function*() {
    const { keys, process } = yield* Runners.make
    const { run } = yield* process(accounts(), { retention: { idempotencyKeys: "5 seconds", replies: "5 seconds" } })
    const [ann, once] = [Account.call("ann"), { idempotencyKey: "order/1" }]
    const pay = Effect.flip(ann.Pay({ to: "bob", amount: 1 }, { idempotencyKey: "pay" }))
    yield* run(pay)
    assert.strictEqual(yield* run(ann.Deposit({ amount: 5 }, once)), 5)
    yield* run(Account.send("ann").Deposit({ amount: 5 }, once))
    assert.strictEqual(yield* run(ann.Deposit({ amount: 5 }, once)), 5)
    for (const other of [
      ann.Deposit({ amount: 7 }, once),
      ann.Close(undefined, once),
      Account.send("ann").Close(undefined, once)
    ]) {
      assert.match(yield* failureOf(run(Effect.asVoid(other))), /IdempotencyError: .* has not run/)
    }
    assert.include(yield* failureOf(run(ann.Close(once as never))), "would be the payload of Close")
    assert.include(yield* failureOf(run(ann.Deposit({ amount: 1, ...once }))), "drops the idempotencyKey")
    assert.deepStrictEqual(yield* run(pay), new TooLittle({ balance: 0 }))
    yield* Runners.until(keys("finished/"), (all) => all.length === 0)
    assert.isEmpty([...yield* keys("result/"), ...yield* keys("request/"), ...yield* keys("reply/")])
    assert.strictEqual(yield* run(ann.Deposit({ amount: 7 }, once)), 12)
  })))

it.effect("a timer outlasts its runner, and is not early", () =>
  inVirtualTime(Effect.gen(function*() {
    const { process } = yield* Runners.make
    const first = yield* process(accounts())
    const begun = yield* Clock.currentTimeMillis
    for (const seconds of [3_000_000, 5]) yield* first.run(Account.call("ann").Later({ amount: seconds, seconds }))
    yield* first.stop
    const { run } = yield* process(accounts())
    assert.strictEqual(yield* run(Runners.until(balanceOf("ann"), (balance) => balance > 0)), 5)
    assert.approximately((yield* Clock.currentTimeMillis) - begun, 5500, 500)
  })))

it.effect("the changes of a state are a stream", () =>
  inVirtualTime(Effect.gen(function*() {
    const { keys, process } = yield* Runners.make
    const { run } = yield* process(accounts())
    yield* run(Effect.gen(function*() {
      const states = yield* Stream.toQueue(Account.changes("ann"), { capacity: 8 })
      assert.deepStrictEqual(yield* Queue.take(states), { balance: 0 })
      yield* Account.call("ann").Deposit({ amount: 2 })
      assert.deepStrictEqual(yield* Queue.take(states), { balance: 2 })
      yield* Account.call("ann").Close()
      assert.deepStrictEqual(yield* Queue.take(states), { balance: 0 })
    }))
    assert.isEmpty(yield* keys("state/"))
  })))

it.effect("with dead letters, a message whose handler keeps dying is set aside, and the next one runs", () =>
  inVirtualTime(Effect.gen(function*() {
    const { keys, process } = yield* Runners.make
    const seen: Array<string> = []
    const { run } = yield* process(accounts(seen))
    yield* run(Account.send("ann").Die())
    assert.strictEqual(yield* run(Account.call("ann").Deposit({ amount: 1 })), 1)
    assert.lengthOf(seen, 5)
    assert.lengthOf(yield* keys("finished/failed/"), 1)
  })))

it.effect("a reply that is too large is a defect, and changes nothing", () =>
  inVirtualTime(Effect.gen(function*() {
    const { run } = yield* (yield* Runners.make).process(accounts())
    for (const before of [Effect.void, Account.send("ann").Balance()]) {
      const exit = yield* run(Effect.exit(Effect.andThen(before, Account.call("ann").Large())))
      assert.match(Exit.isFailure(exit) ? Cause.pretty(exit.cause) : "", /the reply has \d+ bytes, and the limit is/)
      assert.strictEqual(yield* run(Account.call("ann").Balance()), 0)
    }
  })))

it.effect("actors that change the same key of the user lose no update", () =>
  inVirtualTime(Effect.gen(function*() {
    const { client, process } = yield* Runners.make
    const { run } = yield* process(accounts())
    const count = (id: string, at: number) => at % 2 === 0 ? Account.call(id).Count() : Account.send(id).Count()
    yield* run(Effect.forEach(ids, count, { concurrency: "unbounded" }))
    yield* run(Effect.forEach(ids, (id) => Account.call(id).Balance()))
    assert.deepStrictEqual(yield* client.getString("count"), Option.some("12"))
  })))

it.effect("calls take effect once while runners come, stop and are cut off", () =>
  inVirtualTime(Effect.gen(function*() {
    const { owners, process } = yield* Runners.make
    const [first, second] = [yield* process(accounts()), yield* process(accounts())]
    const { run } = yield* process()
    let isOver = false
    const load = yield* Effect.forkChild(Effect.forEach(
      ids,
      Effect.fnUntraced(function*(id) {
        for (let count = 1; !isOver; count++) {
          assert.strictEqual(yield* run(Account.call(id).Deposit({ amount: 1 })), count)
          yield* Effect.sleep(200)
        }
      }),
      { concurrency: "unbounded" }
    ))
    yield* Runners.until(owners, ({ size }) => size === 2)
    yield* first.setCut(true)
    yield* Runners.until(owners, ({ size }) => size === 1)
    yield* first.setCut(false)
    yield* Runners.until(owners, ({ size }) => size === 2)
    yield* second.stop
    yield* Effect.sleep(1000)
    assert.deepStrictEqual([...yield* owners], [first.address])
    isOver = true
    yield* Fiber.join(load)
  })))

it.effect("a newer program migrates a state, and an older one refuses it", () =>
  inVirtualTime(Effect.gen(function*() {
    const { process } = yield* Runners.make
    const older = yield* process(accounts())
    yield* older.run(Account.call("ann").Deposit({ amount: 5 }))
    yield* older.stop
    const Newer = Actor.make("Account", {
      state: Schema.Struct({ cents: Schema.BigInt }),
      initial: { cents: 0n },
      version: 2,
      migrate: (stored) => ({ cents: 100n * BigInt((stored as { balance: number }).balance) }),
      calls: [Rpc.make("Round", { success: Schema.BigInt })]
    })
    const { run } = yield* process(Newer.toLayer((self) => ({
      Round: () => Effect.as(self.set({ cents: self.state.cents + 1n }), self.state.cents)
    })))
    assert.strictEqual(yield* run(Newer.call("ann").Round()), 500n)
    const exit = yield* run(Effect.exit(Account.state("ann")))
    assert.include(Exit.isFailure(exit) ? Cause.pretty(exit.cause) : "", "has version 2, and this program has 1")
  })))

it.effect("the actors of a type are listed by the start of their ids", () =>
  inVirtualTime(Effect.gen(function*() {
    const { run } = yield* (yield* Runners.make).process(accounts())
    const all = ["a/50%", `a/${"x".repeat(600)}`, "b", "b".repeat(600)]
    for (const id of all) yield* run(Account.call(id).Deposit({ amount: id.length }))
    const listed = all.map((id) => ({ id, state: { balance: id.length } }))
    assert.sameDeepMembers(yield* run(Stream.runCollect(Account.list())), listed)
    assert.sameDeepMembers(yield* run(Stream.runCollect(Account.list({ prefix: "a/" }))), listed.slice(0, 2))
  })))

it.effect("an offer to a queue is part of the commit", () =>
  inVirtualTime(Effect.gen(function*() {
    const { client, process } = yield* Runners.make
    const queues = yield* Effect.provideService(
      Layer.build(DkvPersistedQueue.layer({ prefix: "jobs/" })),
      Client.Client,
      client
    )
    const queue = yield* Effect.provideContext(PersistedQueue.make({ name: "mails", schema: Schema.String }), queues)
    const Desk = Actor.make("Desk", {
      state: Schema.Null,
      initial: null,
      calls: [Rpc.make("Mail", { payload: { id: Schema.String } })]
    })
    const { run } = yield* process(Desk.toLayer(() => ({
      Mail: ({ id }) =>
        Effect.andThen(Commit.offer(queue, id, { id }), id === "dies" ? Effect.die("a bug") : Effect.void)
    })))
    for (const id of ["dies", "first", "first", "second"]) yield* run(Effect.exit(Desk.call("one").Mail({ id })))
    assert.deepStrictEqual(yield* Effect.replicateEffect(queue.take((text) => Effect.succeed(text)), 2), [
      "first",
      "second"
    ])
  })))
