/** Effect's own entities, singletons and cron jobs. */
import { assert, it } from "@effect/vitest"
import {
  Array as Arr,
  Cause,
  Clock,
  Cron,
  Deferred,
  Effect,
  Exit,
  Fiber,
  Latch,
  Layer,
  Option,
  Schema,
  Stream
} from "effect"
import { ClusterCron, ClusterSchema, Entity, Singleton } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Commit } from "../src/index.ts"
import * as Limits from "@dkv/shards/base/Limits"
import { MemoryBudget } from "../src/internal.ts"
import * as Runners from "./Runners.ts"
import { inVirtualTime } from "./Virtual.ts"

const { Persisted, WithTransaction } = ClusterSchema

const Worker = Entity.make("Worker", [
  Rpc.make("Volatile", { success: Schema.String }),
  Rpc.make("Echo", { payload: { text: Schema.String }, success: Schema.String }).annotate(Persisted, true),
  Rpc.make("Once", { payload: { key: Schema.String }, primaryKey: ({ key }) => key, success: Schema.Int })
    .annotate(Persisted, true),
  Rpc.make("Numbers", { success: Schema.Int, stream: true }).annotate(Persisted, true),
  Rpc.make("Hang").annotate(Persisted, true),
  Rpc.make("Write", { payload: { value: Schema.String }, error: Schema.String })
    .annotate(Persisted, true).annotate(WithTransaction, true),
  Rpc.make("Wait").annotate(Persisted, true).annotate(WithTransaction, true)
])

interface Probe {
  readonly seen: Array<string>
  readonly gate: Latch.Latch
}

const probe = (isOpen = true): Probe => ({ seen: [], gate: Latch.makeUnsafe(isOpen) })

const workers = ({ gate, seen }: Probe = probe()) =>
  Worker.toLayer(
    Effect.gen(function*() {
      const { entityId } = yield* Entity.CurrentAddress
      const other = (yield* Worker.client)("other")
      return {
        Volatile: () => Effect.succeed(entityId),
        Echo: ({ payload }) => Effect.as(gate.whenOpen(Effect.sync(() => seen.push(payload.text))), payload.text),
        Once: () => gate.whenOpen(Effect.sync(() => seen.push("once"))),
        Numbers: (request) => {
          const from = Option.getOrElse(request.lastSentChunkValue, () => 0) + 1
          const numbers = Stream.rechunk(Stream.range(from, 4), 1)
          return Stream.tap(numbers, (number) => number > 2 ? gate.await : Effect.void)
        },
        Hang: () =>
          Effect.andThen(Effect.sync(() => seen.push("begun")), Effect.never).pipe(
            Effect.onInterrupt(() => Effect.sync(() => seen.push("interrupted")))
          ),
        Write: Effect.fnUntraced(function*({ payload: { value } }) {
          seen.push(value)
          yield* Commit.put("written", value)
          yield* Effect.orDie(other.Echo({ text: `from ${value}` }, { discard: true }))
          yield* gate.await
          if (value === "bad") return yield* Effect.fail("refused")
        }),
        Wait: () => Effect.asVoid(Effect.orDie(other.Echo({ text: "" })))
      }
    }),
    { disableFatalDefects: true }
  )

const worker = (id = "one") => Effect.map(Worker.client, (make) => make(id))
const sees = ({ seen }: Probe, text: string) => Runners.until(Effect.sync(() => seen.includes(text)), Boolean)
const textOf = (exit: Exit.Exit<unknown, unknown>): string => Exit.isFailure(exit) ? Cause.pretty(exit.cause) : ""

it.effect("volatile and persisted messages reach each entity, whatever its id", () =>
  inVirtualTime(Effect.gen(function*() {
    const { process } = yield* Runners.make
    const processes = [yield* process(workers()), yield* process(workers()), yield* process()]
    for (const { run } of processes) {
      for (const id of ["a", "a/b", "a%2Fb", "ü😀", "\ud800", "x".repeat(20_000)]) {
        const client = yield* run(worker(id))
        assert.deepStrictEqual([yield* client.Volatile(), yield* client.Echo({ text: id })], [id, id])
      }
    }
  })))

it.effect("callers with the same primary key get the one reply, before and after it is stored", () =>
  inVirtualTime(Effect.gen(function*() {
    const { process } = yield* Runners.make
    const shut = probe(false)
    const processes = [yield* process(workers(shut)), yield* process(), yield* process()]
    const once = Effect.forEach(
      processes,
      ({ run }) => run(Effect.flatMap(worker(), ({ Once }) => Once({ key: "k" }))),
      {
        concurrency: "unbounded"
      }
    )
    const waiting = yield* Effect.forkChild(once)
    yield* Effect.delay(shut.gate.open, 1000)
    assert.deepStrictEqual([yield* Fiber.join(waiting), yield* once], [[1, 1, 1], [1, 1, 1]])
  })))

it.effect("a stream goes on at the next owner after its last chunk", () =>
  inVirtualTime(Effect.gen(function*() {
    const { process } = yield* Runners.make
    const first = yield* process(workers(probe(false)), { sharding: { entityTerminationTimeout: 100 } })
    const client = yield* (yield* process()).run(worker())
    const numbers: Array<number> = []
    const reading = yield* Effect.forkChild(
      Stream.runForEach(client.Numbers(), (one) => Effect.sync(() => numbers.push(one)))
    )
    yield* Runners.until(Effect.sync(() => numbers.length), (count) => count === 2)
    yield* first.stop
    yield* process(workers())
    yield* Fiber.join(reading)
    assert.deepStrictEqual(numbers, [1, 2, 3, 4])
  })))

it.effect("the interrupt of a caller ends its handler", () =>
  inVirtualTime(Effect.gen(function*() {
    const { keys, process } = yield* Runners.make
    const watched = probe()
    yield* process(workers(watched))
    const client = yield* (yield* process()).run(worker())
    yield* Effect.race(client.Hang(), sees(watched, "begun"))
    yield* sees(watched, "interrupted")
    assert.isEmpty(yield* Runners.until(keys("shard/"), (all) => all.length === 0))
  })))

it.effect("a transaction commits its keys, its messages and its reply in one revision, or none of them", () =>
  inVirtualTime(Effect.gen(function*() {
    const { client: store, process } = yield* Runners.make
    const watched = probe()
    const client = yield* (yield* process(workers(watched))).run(worker())
    assert.strictEqual(yield* Effect.flip(client.Write({ value: "bad" })), "refused")
    assert.isTrue(Option.isNone(yield* store.get("written")))
    yield* client.Write({ value: "good" })
    yield* sees(watched, "from good")
    assert.notInclude(watched.seen, "from bad")
    const { modRevision } = Option.getOrThrow(yield* store.get("written"))
    const together = { minModRevision: modRevision, maxModRevision: modRevision }
    for (const prefix of ["actors/reply/", "actors/request/Worker/other/"]) {
      assert.lengthOf((yield* store.page({ prefix, ...together })).kvs, 1)
    }
    assert.include(textOf(yield* Effect.exit(client.Wait())), "send it with { discard: true }")
  })))

it.effect("an owner whose lock has moved commits nothing", () =>
  inVirtualTime(Effect.gen(function*() {
    const { client: store, process } = yield* Runners.make
    const slow = probe(false)
    const client = yield* (yield* process(workers(slow))).run(worker())
    yield* client.Write({ value: "old" }, { discard: true })
    yield* sees(slow, "old")
    for (const { key } of (yield* store.page({ prefix: "actors/lock/" })).kvs) {
      yield* store.delete(key)
      yield* store.put(key, "another runner")
    }
    yield* slow.gate.open
    yield* Effect.sleep(3000)
    assert.isTrue(Option.isNone(yield* store.get("written")))
    yield* store.deleteRange({ prefix: "actors/lock/" })
    yield* Runners.until(store.get("written"), Option.isSome)
  })))

it.effect("a message that is too large is refused with its limit", () =>
  inVirtualTime(Effect.gen(function*() {
    const client = yield* (yield* (yield* Runners.make).process(workers())).run(worker())
    const exit = yield* Effect.exit(client.Echo({ text: "x".repeat(Limits.recordBytesMax) }))
    assert.match(textOf(exit), /the message Echo for Worker has \d+ bytes, and the limit is/)
  })))

it.effect("a backlog is delivered in order, and only a part of it is in memory", () =>
  inVirtualTime(Effect.gen(function*() {
    const { process } = yield* Runners.make
    const sharding = { shardsPerGroup: 2, maxResidentEntities: 8, entityMaxIdleTime: 0 }
    const make = yield* (yield* process(undefined, { sharding })).run(Worker.client)
    const ids = Array.from({ length: 20 }, (_, at) => `entity ${at}`)
    const textsOf = (id: string) => Array.from({ length: id.endsWith("7") ? 40 : 4 }, (_, at) => `${id}: ${at}`)
    const send = (half: number) =>
      Effect.forEach(ids, (id) => {
        const texts = Arr.split(textsOf(id), 2)[half]!
        return Effect.forEach(texts, (text) => make(id).Echo({ text }, { discard: true }))
      }, { concurrency: "unbounded" })
    // The first half waits for the runner, and the second arrives through its watch.
    yield* send(0)
    const shut = probe(false)
    const budget = {
      ...(yield* MemoryBudget),
      heldBytesMax: 30_000,
      waitingBytesMax: 10_000,
      mailboxMax: 8,
      mailboxFloor: 2,
      refillMin: 1,
      pageMax: 5
    }
    const { actors } = yield* Effect.provideService(process(workers(shut), { sharding }), MemoryBudget, budget)
    yield* Effect.delay(send(1), 1000)
    yield* Effect.sleep(500)
    assert.isAbove(actors.inbox.mailboxes.size, 8)
    assert.isBelow(actors.inbox.mailboxes.size, 60)
    yield* shut.gate.open
    yield* Runners.until(Effect.sync(() => shut.seen.length), (count) => count >= ids.flatMap(textsOf).length)
    for (const id of ids) assert.deepStrictEqual(shut.seen.filter((text) => text.startsWith(`${id}:`)), textsOf(id))
  })))

it.effect("a singleton runs on one runner at a time, also when its runner is cut off", () =>
  inVirtualTime(Effect.gen(function*() {
    const { process } = yield* Runners.make
    const events: Array<string> = []
    const singleton = (name: string) =>
      Singleton.make(
        "leader",
        Effect.acquireRelease(
          Effect.sync(() => void events.push(`+${name}`)),
          () => Effect.sync(() => events.push(`-${name}`))
        )
      )
    const count = (wanted: number) => Runners.until(Effect.sync(() => events.length), (length) => length >= wanted)
    const first = yield* process(singleton("first"))
    yield* count(1)
    yield* first.setCut(true)
    yield* process(singleton("second"))
    yield* count(3)
    assert.deepStrictEqual(events, ["+first", "-first", "+second"])
  })))

it.effect("a cron job runs on time", () =>
  inVirtualTime(Effect.gen(function*() {
    const times: Array<number> = []
    const done = yield* Deferred.make<void>()
    const execute = Effect.flatMap(
      Clock.currentTimeMillis,
      (now) => times.push(now) === 3 ? Effect.asVoid(Deferred.succeed(done, undefined)) : Effect.void
    )
    const job = ClusterCron.make({ name: "job", cron: Cron.parseUnsafe("*/2 * * * * *"), execute })
    yield* (yield* Runners.make).process(Layer.fresh(job))
    yield* Deferred.await(done)
    assert.deepStrictEqual(times.map((time) => Math.floor((time - times[0]! + 100) / 2000)), [0, 1, 2])
    for (const time of times) assert.isBelow(time % 2000, 200)
  })))

it.effect("a process with another number of shards does not start, and another prefix is apart", () =>
  inVirtualTime(Effect.gen(function*() {
    const { process } = yield* Runners.make
    const [one, other] = [probe(), probe()]
    yield* process(workers(one))
    const sharding = { shardsPerGroup: 5 }
    assert.include(String(yield* Effect.flip(process(undefined, { sharding }))), "has 12 shards per group")
    const client = yield* (yield* process(workers(other), { prefix: "other", sharding })).run(worker())
    yield* client.Echo({ text: "apart" })
    assert.deepStrictEqual([one.seen, other.seen], [[], ["apart"]])
  })))
