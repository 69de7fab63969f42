/** Processes that outlive a restore from a backup. */
import { makeDisk } from "@dkv/fixtures/Disks"
import { listOf, start } from "@dkv/fixtures/Members"
import { Restore } from "@dkv/member"
import { BackupFile } from "@dkv/protocol"
import { assert } from "@effect/vitest"
import { Effect, Fiber, Layer, Option, Schema, Stream } from "effect"
import { Rpc } from "effect/rpc"
import { DurableClock, Workflow } from "effect/workflow"
import { createHash } from "node:crypto"
import { Actor, DurableStream, Workflows } from "../src/index.ts"
import { fileOf } from "./Backups.ts"
import * as Runners from "./Runners.ts"
import { test } from "./Virtual.ts"

const Trail = DurableStream.make("Trail", { value: Schema.String })

const Account = Actor.make("Account", {
  state: Schema.Int,
  initial: 0,
  calls: [Rpc.make("Note", { payload: Schema.Array(Schema.String), success: Schema.Int })]
})

const accounts = Account.toLayer((self) => ({
  Note: Effect.fnUntraced(function*(texts) {
    for (const text of texts) yield* DurableStream.append(Trail, text)
    yield* self.set(self.state + texts.length)
    return self.state
  })
}))

const Order = Workflow.make("Order", {
  payload: { id: Schema.String },
  success: Schema.String,
  idempotencyKey: ({ id }) => id
})

const orders = Order.toLayer(({ id }) => Effect.as(DurableClock.sleep({ name: "pack", duration: "90 seconds" }), id))

const Quick = Workflow.make("Quick", { payload: { id: Schema.String }, idempotencyKey: ({ id }) => id })

const open = Effect.gen(function*() {
  const cluster = yield* Runners.make
  const steps: Array<string> = []
  const step = (name: string, millis: number) =>
    Workflows.step(name, Effect.delay(Effect.sync(() => void steps.push(name)), millis))
  const quick = Quick.toLayer(() => Effect.andThen(step("a", 100), step("b", 300)))
  // The lease outlasts the restore.
  const runner = yield* cluster.process(Layer.mergeAll(accounts, orders, quick), { leaseTtl: "1 minute" })
  let member = cluster.members[0]!
  const backup = Effect.gen(function*() {
    return Buffer.concat(yield* Stream.runCollect((yield* member.ready).client.backup))
  })
  const restore = Effect.fnUntraced(function*(bytes: Uint8Array, downMillis = 0) {
    yield* Effect.andThen(member.stop, Effect.sleep(downMillis))
    const disk = makeDisk()
    const options = { name: "a", peerAddress: "a:2380", clientAddress: "a", initialCluster: listOf(["a"]) }
    yield* Restore.run(
      { log: disk.parts.log!, state: disk.parts.state! },
      { ...options, initialClusterState: "new", forceNewCluster: false },
      (onPart) => Effect.provide(Effect.scoped(BackupFile.read("", createHash("sha256"), onPart)), fileOf(bytes))
    ).pipe(Effect.provide(disk.parts.record!))
    member = yield* start("a", ["a"], undefined, disk)
    yield* member.ready
  })
  const note = (...texts: ReadonlyArray<string>) =>
    runner.run(Account.call("ann").Note(texts)).pipe(Effect.retry({ times: 3 }))
  const read = (after?: string) =>
    runner.run(Stream.runCollect(DurableStream.read(Account, "ann", Trail, { after, follow: false })))
  return {
    backup,
    client: () => Effect.map(member.ready, ({ client }) => client),
    cluster,
    note,
    read,
    restore,
    runner,
    steps
  }
})

const valuesOf = (entries: ReadonlyArray<{ readonly value: string }>): string =>
  entries.map(({ value }) => value).join()

test(
  "a runner goes on from the restored state, and not from its memory",
  Effect.fnUntraced(function*() {
    const { backup, note, restore } = yield* open
    yield* note("kept")
    const saved = yield* backup
    yield* note("lost", "lost")
    yield* restore(saved)
    assert.strictEqual(yield* note("new"), 2)
  }),
  300_000
)

test(
  "the lease of another program stays, also if its keys have the names of a runner's",
  Effect.fnUntraced(function*() {
    const { backup, client, restore } = yield* open
    const before = yield* client()
    const { id: lease } = yield* before.grantLease("1 hour")
    for (const key of ["farm/machine/1", "farm/lock/a"]) yield* before.put(key, "", { lease })
    yield* restore(yield* backup)
    assert.isTrue(Option.isSome(yield* (yield* client()).get("farm/lock/a")))
  }),
  300_000
)

test(
  "the lease of a runner ends, also if it had no shard and was not listed yet",
  Effect.fnUntraced(function*() {
    const { backup, client, restore } = yield* open
    const before = yield* client()
    const { id: lease } = yield* before.grantLease("1 hour")
    yield* before.put("actors/machine/leased/77", "5", { lease })
    yield* restore(yield* backup)
    assert.isTrue(Option.isNone(yield* (yield* client()).lease(lease)))
  }),
  300_000
)

test(
  "a wait for a run fails if the backup lacks that run, and goes on otherwise",
  Effect.fnUntraced(function*() {
    const { backup, restore, runner } = yield* open
    const execute = (id: string) => runner.run(Order.execute({ id }))
    const kept = yield* Effect.forkScoped(execute("kept"))
    yield* Effect.sleep(1000)
    const saved = yield* backup
    const lost = yield* Effect.forkScoped(
      Effect.catchDefect(execute("lost"), (defect) => Effect.succeed(String(defect)))
    )
    yield* Effect.sleep(1000)
    yield* restore(saved)
    assert.include(yield* Fiber.join(lost), "A restore has undone its start")
    assert.strictEqual(yield* execute("lost"), "lost")
    assert.strictEqual(yield* Fiber.join(kept), "kept")
  }),
  300_000
)

for (const count of [1, 2, 3]) {
  test(
    `a reader that has got 2 lost entries gets all ${count} new ones`,
    Effect.fnUntraced(function*() {
      const { backup, cluster, note, restore } = yield* open
      const seen: Array<string> = []
      const follow = Stream.runForEach(
        DurableStream.read(Account, "ann", Trail),
        ({ value }) => Effect.sync(() => seen.push(value))
      )
      yield* Effect.forkScoped((yield* cluster.process()).run(follow))
      yield* note("kept")
      const saved = yield* backup
      yield* note("lost", "lost")
      yield* Runners.until(Effect.sync(() => seen.length), (length) => length === 3)
      yield* restore(saved)
      const fresh = ["a", "b", "c"].slice(0, count)
      yield* note(...fresh)
      yield* Effect.sleep(20_000)
      assert.deepStrictEqual(seen, ["kept", "lost", "lost", ...fresh])
    }),
    300_000
  )
}

test(
  "a stored position leads to the entries that its reader lacks, after any number of restores",
  Effect.fnUntraced(function*() {
    const { backup, note, read, restore } = yield* open
    yield* note("a")
    const first = yield* backup
    yield* note("lost")
    const [a, lost] = yield* read()
    assert.match(lost!.position, /^\w+-2$/, "earlier versions accept it")
    yield* restore(first)
    yield* note("b")
    const second = yield* backup
    yield* note("lost again")
    const [again, b, lostAgain] = yield* read()
    assert.strictEqual(again!.position, a!.position)
    yield* restore(second)
    yield* note("c")
    yield* note("d")
    const after = yield* Effect.forEach([a, lost, b, lostAgain], (entry) => read(entry!.position))
    assert.deepStrictEqual(after.map(valuesOf), ["b,c,d", "b,c,d", "c,d", "c,d"])
    assert.isEmpty(yield* read(after[0]!.at(-1)!.position))
  }),
  300_000
)

for (const discard of [true, false]) {
  test(
    `a young run in a backup keeps its steps, although its runner has freed its slot (discard: ${discard})`,
    Effect.fnUntraced(function*() {
      const { backup, restore, runner, steps } = yield* open
      yield* Effect.all([Effect.sleep(2000), runner.run(Quick.execute({ id: "first" })), Effect.sleep(100)])
      steps.length = 0
      yield* Effect.forkChild(runner.run(Quick.execute({ id: "one" }, { discard })))
      const saved = yield* Effect.delay(backup, 250)
      yield* Effect.delay(restore(saved, 10_000), 500)
      yield* runner.run(Runners.until(Workflows.show(Quick, "one"), ({ status }) => status === "completed"))
      assert.deepStrictEqual(steps, ["a", "b", "b"])
    }),
    300_000
  )
}
