/** What runs do after a restore: lost ones get the same keys again, and all wait for an operator. */
import { ApplicationHolds } from "@dkv/member"
import * as Limits from "@dkv/shards/base/Limits"
import { assert } from "@effect/vitest"
import { Effect, Latch, Layer, Option, Random, Schema, Stream } from "effect"
import { Rpc } from "effect/rpc"
import { DurableDeferred, Workflow } from "effect/workflow"
import { randomUUID } from "node:crypto"
import { Actor, type Actors, Workflows } from "../src/index.ts"
import * as Backups from "./Backups.ts"
import * as Runners from "./Runners.ts"
import { test } from "./Virtual.ts"

const Bill = Workflow.make("Bill", {
  payload: {
    id: Schema.String,
    cents: Schema.Int,
    reference: Schema.String.pipe(Schema.withConstructorDefault(Effect.sync(randomUUID)))
  },
  idempotencyKey: ({ id }) => id
})
const payload = { id: Schema.String }
const Receipt = Workflow.make("Receipt", { payload, idempotencyKey: ({ id }) => id })
const Order = Workflow.make("Order", { payload, success: Schema.String, idempotencyKey: ({ id }) => id })
const Race = Workflow.make("Race", { payload, success: Schema.String, idempotencyKey: ({ id }) => id })
const Parent = Workflow.make("Parent", { payload, success: Schema.String, idempotencyKey: ({ id }) => id })
const Nap = Workflow.make("Nap", { payload, idempotencyKey: ({ id }) => id })
const Paid = DurableDeferred.make("Paid")
const Clerk = Actor.make("Clerk", { state: Schema.Null, initial: null, calls: [Rpc.make("Begin")] })

const bill = { id: "a", cents: 100 }

const open = Effect.fnUntraced(function*(options: Partial<Actors.Options> = {}, faulty: Runners.Faulty = {}) {
  const cluster = yield* Runners.make
  const seen: Array<string> = []
  /** After a restore, the two branches of a bill end in the other order. */
  let isRestored = false
  const note = (name: string, ...values: ReadonlyArray<unknown>) =>
    Workflows.step(
      name,
      ({ key }) => Effect.sync(() => void seen.push(...[key, ...values].map((one) => `${name} ${one}`)))
    )
  const branch = Effect.fnUntraced(function*(name: string, isFirst: boolean) {
    yield* Workflows.step(`${name} price`, Effect.suspend(() => Effect.sleep(isFirst === isRestored ? 200 : 100)))
    yield* note(name, Math.random(), randomUUID(), yield* Random.next)
  })
  const layer = Layer.mergeAll(
    Bill.toLayer(Effect.fnUntraced(function*({ id }) {
      yield* note("charge", Math.random(), yield* Workflows.uuid, yield* Workflows.random)
      yield* Effect.all([branch("tea", true), branch("cup", false)], { concurrency: 2 })
      yield* Receipt.execute({ id })
    })),
    Receipt.toLayer(() => Effect.suspend(() => note("mail", randomUUID()))),
    Order.toLayer(() =>
      Effect.map(Workflows.wait(Paid, { timeout: "20 seconds" }), (paid) => Option.isSome(paid) ? "paid" : "cancelled")
    ),
    Race.toLayer(() =>
      Effect.race(
        Effect.as(Workflows.sleep("limit", "20 seconds"), "cancelled"),
        Effect.as(Workflows.wait(Paid), "paid")
      )
    ),
    Parent.toLayer(({ id }) =>
      Effect.race(Effect.as(Workflows.sleep("limit", "20 seconds"), "cancelled"), Order.execute({ id }))
    ),
    Nap.toLayer(() => Workflows.sleep("nap", "20 seconds")),
    Clerk.toLayer(() => ({ Begin: () => Effect.asVoid(Bill.execute(bill, { discard: true })) }))
  )
  // The lease outlasts the restore.
  const { run } = yield* cluster.process(layer, { leaseTtl: "1 minute", ...options }, faulty)
  let member = cluster.members[0]!
  const client = Effect.flatMap(Effect.suspend(() => member.ready), ({ client }) => Effect.succeed(client))
  const backup = Effect.flatMap(client, ({ backup }) => Effect.map(Stream.runCollect(backup), Buffer.concat))
  /** Returns the prefixes that it has held. */
  const restore = Effect.fnUntraced(
    function*(bytes: Uint8Array, { downMillis = 0, holds = false, isAutomatic = false } = {}) {
      yield* Effect.andThen(member.stop, Effect.sleep(downMillis))
      const held: Array<string> = []
      const commands = holds ? ApplicationHolds.commands(held) : isAutomatic ? ApplicationHolds.graces : undefined
      member = yield* Backups.restore(bytes, commands)
      isRestored = true
      // The runner needs a new lease.
      yield* Effect.andThen(member.ready, Effect.sleep(30_000))
      return held
    }
  )
  /** All keys and random values of the steps that follow. */
  const valuesOf = Effect.fnUntraced(function*(action: Effect.Effect<unknown, unknown, Actors.Services>) {
    seen.length = 0
    yield* Effect.andThen(run(action), Effect.sleep(10_000))
    assert.isNotEmpty(seen)
    assert.strictEqual(new Set(seen.map((line) => line.split(" ")[1])).size, seen.length)
    return seen.toSorted()
  })
  return { backup, client, restore, run, valuesOf }
})

const execute = Effect.suspend(() => Bill.execute(bill))
const purge = Effect.all([
  Workflows.repair(Bill, "a", { action: "purge" }),
  Workflows.repair(Receipt, "a", { action: "purge" })
])

const cases: Readonly<Record<string, readonly [before: Action, lost: Action, repeated?: Action]>> = {
  "an execute": [Effect.void, execute],
  "a start that a handler repeats": [Effect.void, Bill.execute(bill, { discard: true }), Clerk.call("a").Begin()],
  "a rerun": [execute, Workflows.start(Bill, bill, { ifExists: "rerun" })],
  "a replacement": [execute, Workflows.start(Bill, bill, { ifExists: "replace" })],
  "a restart": [execute, Workflows.repair(Bill, "a", { action: "restart" })],
  "a start after a purge": [Effect.andThen(execute, purge), execute],
  "a start after the lost purge of another key": [
    Bill.execute({ id: "b", cents: 1 }),
    Effect.andThen(Workflows.repair(Bill, "b", { action: "purge" }), execute),
    execute
  ]
}

type Action = Effect.Effect<unknown, unknown, Actors.Services>

for (const [name, [before, lost, repeated = lost]] of Object.entries(cases)) {
  test(
    `${name} gets the same keys and random values after a restore`,
    Effect.fnUntraced(function*() {
      const { backup, restore, run, valuesOf } = yield* open()
      yield* Effect.andThen(run(before), Effect.sleep(10_000))
      const saved = yield* backup
      const first = yield* valuesOf(lost)
      yield* restore(saved)
      assert.deepStrictEqual(yield* valuesOf(repeated), first)
    }),
    300_000
  )
}

test(
  "a key that is given twice, with another payload, shares nothing with the lost run",
  Effect.fnUntraced(function*() {
    const { backup, restore, valuesOf } = yield* open()
    const saved = yield* backup
    const first = yield* valuesOf(execute)
    yield* restore(saved)
    const second = yield* valuesOf(Bill.execute({ ...bill, cents: 900 }))
    assert.isEmpty(second.filter((value) => first.includes(value)))
  }),
  300_000
)

test(
  "a lost event wins against its timeout, also at a runner that sees the hold late",
  Effect.fnUntraced(function*() {
    const watching = yield* Latch.make(true)
    const { backup, restore, run } = yield* open({}, { followDelay: watching.await, followed: "actors/hold/" })
    yield* Effect.andThen(run(Order.execute({ id: "a" }, { discard: true })), Effect.sleep(5000))
    const saved = yield* backup
    yield* watching.close
    assert.deepStrictEqual(yield* restore(saved, { downMillis: 30_000, holds: true }), ["actors/"])
    yield* Effect.delay(watching.open, 20_000)
    assert.deepStrictEqual((yield* run(Workflows.holds())).map(({ isRestore }) => isRestore), [true])
    yield* run(Workflows.emit(Order, "a", Paid, undefined))
    yield* run(Workflows.releaseAll())
    assert.strictEqual(yield* run(Order.execute({ id: "a" })), "paid")
  }),
  300_000
)

for (const workflow of [Order, Race, Parent] as unknown as ReadonlyArray<typeof Race>) {
  test(
    `after an automatic restore, only the earlier timeouts are late: ${workflow._tag}`,
    Effect.fnUntraced(function*() {
      const { backup, restore, run } = yield* open()
      for (const id of ["a", "b"]) yield* run(workflow.execute({ id }, { discard: true }))
      yield* Effect.andThen(run(Nap.execute({ id: "a" }, { discard: true })), Effect.sleep(5000))
      yield* restore(yield* backup, { downMillis: 75_000, isAutomatic: true })
      assert.isEmpty(yield* run(Workflows.holds()))
      const soon = Effect.timeout(40_000)
      yield* soon(run(Nap.execute({ id: "a" })))
      assert.strictEqual(yield* soon(run(workflow.execute({ id: "new" }))), "cancelled")
      yield* run(Workflows.emit(workflow._tag === Race._tag ? Race : Order, "a", Paid, undefined))
      assert.strictEqual(yield* soon(run(workflow.execute({ id: "a" }))), "paid")
      assert.strictEqual(yield* run(workflow.execute({ id: "b" })), "cancelled")
    }),
    600_000
  )
}

test(
  "an automatic restore keeps the secret for the repeated starts, and the hold of an operator",
  Effect.fnUntraced(function*() {
    const { backup, restore, run, valuesOf } = yield* open({ retention: { workflows: "1 minute" } })
    yield* run(Bill.execute({ id: "old", cents: 1 }))
    const saved = yield* backup
    const first = yield* valuesOf(execute)
    yield* restore(saved, { downMillis: 75_000, isAutomatic: true })
    assert.deepStrictEqual(yield* Effect.delay(valuesOf(execute), 60_000), first)
    yield* run(Workflows.holdAll())
    yield* restore(yield* backup, { isAutomatic: true })
    assert.lengthOf(yield* run(Workflows.holds()), 1)
  }),
  600_000
)

test(
  "retention begins no new secret until an hour after the release",
  Effect.fnUntraced(function*() {
    const { backup, restore, run, valuesOf } = yield* open({ retention: { workflows: "1 minute" } })
    yield* run(Bill.execute({ id: "old", cents: 1 }))
    const saved = yield* backup
    const first = yield* valuesOf(execute)
    yield* restore(saved, { downMillis: 55_000, holds: true })
    yield* Effect.delay(run(Workflows.releaseAll()), 60_000)
    assert.deepStrictEqual(yield* Effect.delay(valuesOf(execute), 60_000), first)
    yield* Effect.sleep(Limits.restoreGraceMillis)
    assert.isEmpty((yield* run(Workflows.list())).items)
  }),
  2 * Limits.restoreGraceMillis
)

test(
  "a restore holds each application, also one without a process, and nothing else",
  Effect.fnUntraced(function*() {
    const { backup, client, restore } = yield* open()
    const before = yield* client
    yield* before.put("eu/shop/settings", Option.getOrThrow(yield* before.get("actors/settings")).value)
    yield* before.put("editor/settings", "{}")
    // More than one read takes.
    const others = Array.from({ length: 10_000 }, (_, at) => `data/${at}`)
    yield* Effect.forEach(others, (key) => before.put(key, ""), { concurrency: 1000, discard: true })
    assert.deepStrictEqual(yield* restore(yield* backup, { holds: true }), ["actors/", "eu/shop/"])
    const keys = (yield* Stream.runCollect((yield* client).stream({ prefix: "e" }))).map(({ key }) => Buffer.from(key))
    assert.deepStrictEqual(keys.map(String), ["editor/settings", "eu/shop/hold/all", "eu/shop/settings"])
  }),
  300_000
)
