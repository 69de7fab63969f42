import { assert } from "@effect/vitest"
import { Clock, DateTime, Effect, Option, Schema } from "effect"
import { Rpc } from "effect/rpc"
import { Counts, MessageLists, MessageRepairs } from "../src/admin.ts"
import { Actor, type Actors } from "../src/index.ts"
import * as Observed from "./Observed.ts"
import * as Runners from "./Runners.ts"
import { failureOf, test } from "./Virtual.ts"

const Ring = Rpc.make("Ring", { payload: { text: Schema.String } })
const Alarm = Actor.make("Alarm", { state: Schema.Null, initial: null, calls: [Rpc.make("Use"), Ring] })

type Use = (timer: Actor.Timer<typeof Ring>) => Effect.Effect<void, never, Actors.Actors>

const open = Effect.gen(function*() {
  const cluster = yield* Observed.make
  const rung: Array<string> = []
  let next: Use
  const { run } = yield* cluster.process(Alarm.toLayer((self) => ({
    Use: () => next(self.timer("a/b")),
    Ring: (
      { text }
    ) => (rung.push(text), text === "dies" ? Effect.die("a bug") : rung.join() === "hangs" ? Effect.never : Effect.void)
  }), { attempts: 1 }))
  return { ...cluster, rung, use: (given: Use) => (next = given, run(Alarm.call("one").Use())) }
})

test("a timer replaces the one of its name, also if that is due, and leaves no key", () =>
  Effect.gen(function*() {
    const { drained, keys, rung, use } = yield* open
    yield* use((timer) => timer.after("1 day").Ring({ text: "waits" }))
    yield* use((timer) => timer.after(500).Ring({ text: "due" }))
    const date = new Date((yield* Clock.currentTimeMillis) + 3000)
    yield* use((timer) => Effect.delay(timer.at(date).Ring({ text: "last" }), 1000))
    yield* failureOf(use((timer) => Effect.andThen(timer.cancel, Effect.die("rolled back"))))
    yield* drained
    assert.isAtLeast(yield* Clock.currentTimeMillis, date.getTime())
    assert.deepStrictEqual([rung, yield* keys("timer/"), yield* keys("request/")], [["last"], [], []])
  }))

test("a timer repeats until it is cancelled, also after its message was set aside", () =>
  Effect.gen(function*() {
    const { failed, keys, rung, use } = yield* open
    yield* use((timer) => timer.every("1 second").Ring({ text: "dies" }))
    yield* Runners.until(failed(1), ([entry]) => entry!.ticks === 3)
    yield* use((timer) => timer.cron("*/2 * * * * *").Ring({ text: "cron" }))
    yield* Effect.sleep(4000)
    yield* use((timer) => timer.cancel)
    assert.deepStrictEqual([rung, yield* keys("shard/")], [["dies", "dies", "dies", "cron", "cron"], []])
    assert.include(yield* failureOf(use((timer) => timer.every(0).Ring({ text: "" }))), "is no time")
  }))

test("a repeating timer goes on when an operator cancels its hanging handler", () =>
  Effect.gen(function*() {
    const { failed, rung, store, stuck, use } = yield* open
    yield* use((timer) => timer.every("1 second").Ring({ text: "hangs" }))
    yield* MessageRepairs.cancel(store, { entityType: "Alarm", entityId: "one" }, (yield* stuck("slow", 1))[0]!.message)
    yield* Effect.andThen(Runners.until(Effect.void, () => rung.length > 2), failed(0))
    assert.strictEqual(yield* MessageRepairs.retryAll(store, {}), 0)
  }))

test("a cancelled timer is no failure, and can be retried by its id", () =>
  Effect.gen(function*() {
    const { drained, failed, rung, store, use } = yield* open
    const actor = { entityType: "Alarm", entityId: "one" }
    yield* use((timer) => timer.after("1 day").Ring({ text: "cancelled" }))
    const { message } = (yield* MessageLists.timers(store, actor, {})).items[0]!
    yield* MessageRepairs.cancel(store, actor, message)
    assert.deepStrictEqual([(yield* Counts.totals(store)).failed, (yield* Counts.byType(store)).types], [0, []])
    assert.strictEqual(yield* MessageRepairs.retryAll(store, {}), 0)
    yield* Effect.andThen(drained, failed(0))
    assert.deepStrictEqual(rung, [])
    yield* Effect.andThen(MessageRepairs.retry(store, message), drained)
    assert.deepStrictEqual(rung, ["cancelled"])
  }))

for (const text of ["works", "dies"]) {
  test(`the id from an earlier list cancels a repeating timer whose handler ${text}`, () =>
    Effect.gen(function*() {
      const { keys, rung, store, use } = yield* open
      const actor = { entityType: "Alarm", entityId: "one" }
      for (const millis of [0, 2500]) {
        yield* Effect.andThen(use((timer) => timer.every("1 second").Ring({ text })), Effect.sleep(millis))
        const { message } = (yield* MessageLists.timers(store, {}, {})).items[0]!
        yield* Effect.andThen(Effect.sleep(3200), MessageRepairs.cancel(store, actor, message))
        const { length } = rung
        yield* Effect.sleep(3000)
        assert.deepStrictEqual([rung.length, yield* keys("shard/")], [length, []])
      }
    }))
}

test("a repeating timer that is set again keeps its time, also if it is due, unless it has changed or was cancelled", () =>
  Effect.gen(function*() {
    const { rung, use } = yield* open
    const set = (text: string): Use => (timer) => timer.every("10 seconds").Ring({ text })
    const after = (millis: number, given: Use) => use((timer) => Effect.delay(given(timer), millis))
    yield* use(set("same"))
    yield* after(6000, set("same"))
    yield* after(6000, set("same"))
    yield* after(1000, set("other"))
    assert.deepStrictEqual(rung, ["same"])
    yield* after(9000, (timer) => Effect.andThen(timer.cancel, set("other")(timer)))
    yield* Effect.sleep(9000)
    assert.deepStrictEqual(rung, ["same"])
    yield* Effect.sleep(2000)
    assert.deepStrictEqual(rung, ["same", "other"])
  }))

test("a handler reads when its timer was due, also if it runs later", () =>
  Effect.gen(function*() {
    const dues: Array<number | undefined> = []
    const at = (yield* Clock.currentTimeMillis) + 20_000
    const { run } = yield* (yield* Runners.make).process(Alarm.toLayer((self) => {
      const note = Effect.map(
        self.due,
        (due) => void dues.push(Option.getOrUndefined(Option.map(due, DateTime.toEpochMillis)))
      )
      return {
        Use: () => Effect.delay(Effect.andThen(self.timer("a").at(new Date(at)).Ring({ text: "" }), note), 25_000),
        Ring: () => note
      }
    }))
    yield* Effect.andThen(run(Alarm.call("one").Use()), Effect.sleep(1000))
    assert.deepStrictEqual(dues, [undefined, Math.floor(at)])
  }))
