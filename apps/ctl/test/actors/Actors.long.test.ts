import { Actor } from "@dkv/hosting"
import { Limits } from "@dkv/runtime/internal"
import type { Views } from "@dkv/runtime/internal/admin"
import { inVirtualTime } from "@dkv/fixtures/Members"
import { assert, it } from "@effect/vitest"
import { Cause, Effect, Exit, Fiber, Latch, Schema } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { stripVTControlCharacters } from "node:util"
import * as Application from "./Application.ts"

const { until } = Application

const Counter = Actor.make("shop/Counter", {
  state: Schema.Int,
  initial: 0,
  calls: [
    Rpc.make("Add", { payload: { by: Schema.Int, note: Schema.optional(Schema.String) }, success: Schema.Int }),
    Rpc.make("Get", { success: Schema.Int })
  ]
})
const type = Counter.name

const setUp = Effect.gen(function*() {
  const application = yield* Application.make
  const control = { isBroken: false, gate: Latch.makeUnsafe(true), begun: [] as Array<number> }
  const layer = Counter.toLayer((self) => ({
    Add: Effect.fnUntraced(function*({ by, note }) {
      control.begun.push(by)
      yield* self.set(self.state + by)
      yield* note === "stubborn" ? Effect.uninterruptible(control.gate.await) : control.gate.await
      if (control.isBroken) return yield* Effect.die(new Error(`broken ${note ?? by}`))
      return self.state
    }),
    Get: () => Effect.succeed(self.state)
  }), { attempts: 1, deadLetters: true })
  const messages = (list: string, count: number) =>
    until(
      Effect.map(application.json("actors", list), (page): Array<Views.Failed> => page.messages ?? page.timers),
      (all) => all.length === count
    )
  const begun = (count: number) => until(Effect.sync(() => control.begun.length), (length) => length === count)
  const first = yield* application.runner(layer)
  // A runner cannot stop while a handler waits.
  yield* Effect.addFinalizer(() => control.gate.open)
  return { ...application, ...first, layer, control, messages, begun }
})

const defectOf = (exit: Exit.Exit<unknown, unknown>): string => Exit.isFailure(exit) ? Cause.pretty(exit.cause) : ""

it.effect("runners and shards show who owns what, by prefix", () =>
  inVirtualTime(Effect.gen(function*() {
    const { dkvctl, json, layer, run, runner, stop } = yield* setUp
    yield* runner(layer, "other")
    yield* run(Counter.send("ann").Add({ by: 1 }, { delay: "1 day" }))
    yield* until(json("actors", "runners"), ({ runners }) => runners[0]?.shards === 4)
    assert.strictEqual((yield* dkvctl("actors", "runners")).text, "localhost:4000\t4\thealthy\t1\tdefault\n")
    assert.include((yield* dkvctl("actors", "shards", "-w", "table")).text, "| default:4 | localhost:4000 |")
    assert.match((yield* dkvctl("actors", "runners", "--prefix", "other")).text, /^localhost:4001\t.*\n$/)
    yield* stop
    assert.deepStrictEqual(
      (yield* json("actors", "shards")).shards,
      [1, 2, 3, 4].map((id) => ({ name: `default:${id}`, owner: null }))
    )
    assert.lengthOf((yield* json("actors", "timers")).timers, 1)
    const wrong = yield* dkvctl("workflows", "list", "--prefix", "typo/")
    assert.deepStrictEqual([wrong.exitCode, wrong.error.includes("typo/ has no actors")], [3, true])
  })))

it.effect("the pages of a list have each row once, and timers come in the order of their times", () =>
  inVirtualTime(Effect.gen(function*() {
    const { control, dkvctl, exitCode, json, run } = yield* setUp
    const ids = ["a", "a/b", "b%2F", "c", "d", "e", "f"]
    const pages = Effect.fnUntraced(function*(field: string, ...args: ReadonlyArray<string>) {
      const seen: Array<string> = []
      for (let after: Array<string> = [];;) {
        const page = yield* json("actors", ...args, "--limit=3", ...after)
        assert.isAtMost(page[field].length, 3)
        seen.push(...page[field].map(({ id }: Views.State) => id))
        if (page.next === undefined) return seen
        after = ["--after", page.next]
      }
    })
    yield* run(Effect.forEach(ids, (id) => Counter.call(id).Add({ by: 1 })))
    yield* run(Effect.forEach(ids, (id, at) => Counter.send(id).Add({ by: 1 }, { delay: `${10 - at} days` })))
    control.gate.closeUnsafe()
    yield* run(Effect.forEach(ids, (id) => Counter.send(id).Add({ by: 1 })))
    assert.deepStrictEqual(yield* pages("actors", "list", type), ids)
    assert.deepStrictEqual(yield* pages("actors", "list", "shop"), [])
    assert.deepStrictEqual(yield* pages("timers", "timers"), ids.toReversed())
    assert.deepStrictEqual(yield* pages("timers", "timers", type, "a"), ["a"])
    assert.sameMembers(yield* pages("messages", "inbox"), ids)
    assert.deepStrictEqual(yield* pages("messages", "inbox", type, "a/b"), ["a/b"])
    control.isBroken = true
    control.gate.openUnsafe()
    yield* until(json("actors", "inbox"), ({ messages }) => messages.length === 0)
    assert.sameMembers(yield* pages("messages", "failed"), ids)
    assert.deepStrictEqual(yield* pages("messages", "failed", type, "a"), ["a"])
    assert.match((yield* dkvctl("actors", "list", "--limit=6")).error, /go on with --after [\da-f]+$/)
    assert.strictEqual((yield* dkvctl("actors", "list", "--limit=7")).error, "")
    for (const flag of ["--limit=0", `--limit=${Limits.listMax + 1}`, "--after=x"]) {
      assert.strictEqual(yield* exitCode("actors", "list", flag), 2, flag)
    }
  })))

it.effect("ids, payloads and defects stay text on a terminal", () =>
  inVirtualTime(Effect.gen(function*() {
    const { control, dkvctl, exitCode, json, messages, run } = yield* setUp
    const id = "a\u001b[2J\u009b\n\tb"
    yield* run(Counter.call(id).Add({ by: 7 }))
    control.isBroken = true
    yield* run(Counter.send(id).Add({ by: 1, note: id }))
    assert.deepInclude((yield* messages("failed", 1))[0], { id, name: "Add", payload: { by: 1, note: id } })
    for (const args of [["list"], ["failed"], ["state", type, id], ["state", type, `${id}?`]]) {
      for (const format of ["simple", "table", "json"]) {
        const { error, text } = yield* dkvctl("actors", ...args, "-w", format)
        assert.notMatch(error + text, /[^\t\n -~]|\n\tb/)
      }
    }
    const shown = (yield* dkvctl("actors", "list")).text.split("\t")[1]!
    assert.strictEqual((yield* dkvctl("actors", "state", type, shown, "--escaped")).text, "7\n")
    assert.deepInclude(yield* json("actors", "state", type, id), { type, id, version: 1, state: 7 })
    assert.strictEqual(yield* exitCode("actors", "state", type, shown), 3)
  })))

it.effect("a failed message is retried once, or purged", () =>
  inVirtualTime(Effect.gen(function*() {
    const { control, dkvctl, exitCode, keys, messages, run } = yield* setUp
    control.isBroken = true
    yield* run(Effect.forEach(["ann", "bob", "cid", "dan"], (id) => Counter.send(id).Add({ by: 5 })))
    const failed = yield* messages("failed", 4)
    const of = (wanted: string) => failed.find(({ id }) => id === wanted)!.message
    assert.match((yield* dkvctl("actors", "failed", type, "ann")).text, /\tAdd\t.*\t\{"by":5\}\tbroken 5\n$/)
    control.isBroken = false
    assert.strictEqual(yield* exitCode("actors", "retry", of("ann")), 0)
    yield* until(run(Counter.state("ann")), (state) => state === 5)
    assert.strictEqual(yield* exitCode("actors", "retry", of("ann")), 3)
    assert.strictEqual(yield* exitCode("actors", "retry", "ann"), 2)
    assert.strictEqual(yield* exitCode("actors", "purge-failed"), 2)
    for (const args of [["--message", of("bob")], [type, "cid"], ["--all"]]) {
      assert.strictEqual((yield* dkvctl("actors", "purge-failed", ...args)).text, "1\n")
    }
    assert.isEmpty(yield* keys("finished/failed/"))
    assert.isEmpty((yield* keys("request/")).filter((key) => !key.includes("/ann/")))
  })))

it.effect("a paused inbox shows its reason and its remedy, and goes on after retry or discard", () =>
  inVirtualTime(Effect.gen(function*() {
    const { dkvctl, exitCode, json, runner } = yield* Application.make
    let isBroken = true
    const { run } = yield* runner(Counter.toLayer((self) => ({
      Add: ({ by }) => isBroken ? Effect.die(new Error("no bank")) : self.set(self.state + by).pipe(Effect.as(0)),
      Get: () => Effect.succeed(self.state)
    }), { attempts: 1 }))
    for (const by of [1, 10]) yield* run(Effect.forEach(["ann", "bob"], (id) => Counter.send(id).Add({ by })))
    const { messages: [ann, bob] } = yield* until(json("actors", "blocked"), ({ messages }) => messages.length === 2)
    const { error, text } = yield* dkvctl("actors", "blocked")
    assert.match(text + error, /\tpaused\t.*\tno bank\n.*dkvctl actors retry -?\d+.*dkvctl actors discard -?\d+/s)
    isBroken = false
    assert.strictEqual(yield* exitCode("actors", "retry", ann.message), 0)
    assert.strictEqual(yield* exitCode("actors", "discard", bob.message), 0)
    assert.deepStrictEqual(yield* run(Effect.forEach(["ann", "bob"], (id) => Counter.call(id).Get())), [11, 10])
    assert.strictEqual(yield* exitCode("actors", "discard", bob.message), 3)
  })))

it.effect("the handler of a cancelled message does not begin, or does not commit", () =>
  inVirtualTime(Effect.gen(function*() {
    const { begun, control, exitCode, messages, run } = yield* setUp
    const cancel = ({ id, message }: Views.Message) => exitCode("actors", "cancel", type, id, message)
    control.gate.closeUnsafe()
    yield* run(Counter.send("ann").Add({ by: 1 }))
    yield* run(Counter.send("ann").Add({ by: 10 }))
    yield* run(Counter.send("bob").Add({ by: 100, note: "stubborn" }))
    yield* begun(2)
    const [running, queued, stubborn] = yield* messages("inbox", 3)
    for (const message of [queued!, running!, stubborn!]) assert.strictEqual(yield* cancel(message), 0)
    // The gate is still closed, so the handler was interrupted.
    assert.strictEqual(yield* run(Counter.call("ann").Get()), 0)
    control.gate.openUnsafe()
    assert.strictEqual(yield* run(Counter.call("bob").Get()), 0)
    assert.sameMembers(control.begun, [1, 100])
    yield* messages("failed", 0)
    assert.strictEqual(yield* cancel(running!), 1)
    assert.strictEqual(yield* cancel({ ...running!, message: "5" }), 3)
    assert.strictEqual(yield* exitCode("actors", "retry", queued!.message), 0)
    yield* until(run(Counter.state("ann")), (state) => state === 10)
  })))

it.effect("the caller of a stored request learns of a cancel and of a purge", () =>
  inVirtualTime(Effect.gen(function*() {
    const { exitCode, json, runner } = yield* Application.make
    const Door = Entity.make("Door", [Rpc.make("Open").annotate(ClusterSchema.Persisted, true)])
    const { run } = yield* runner(Door.toLayer({ Open: () => Effect.never }))
    const open = (id: string) => Effect.forkChild(run(Effect.flatMap(Door.client, (client) => client(id).Open())))
    const [front, back] = [yield* open("front"), yield* open("back")]
    const { messages } = yield* until(json("actors", "inbox"), ({ messages }) => messages.length === 2)
    const { message } = messages.find(({ id }: Views.Message) => id === "front")
    assert.strictEqual(yield* exitCode("actors", "cancel", "Door", "front", message), 0)
    assert.include(defectOf(yield* Fiber.await(front)), "an operator has cancelled the message")
    assert.strictEqual(yield* exitCode("actors", "purge", "Door", "back"), 0)
    assert.include(defectOf(yield* Fiber.await(back)), "an operator has purged the actor")
  })))

it.effect("blocked messages are listed, and failed ones are retried together", () =>
  inVirtualTime(Effect.gen(function*() {
    const { control, dkvctl, exitCode, messages, run } = yield* setUp
    yield* run(Actor.make(type, { state: Schema.Int, initial: 0, calls: [Rpc.make("New")] }).send("eve").New())
    const { text } = yield* until(Effect.delay(dkvctl("actors", "blocked"), 1000), ({ text }) => text !== "")
    assert.match(text, /\teve\t.*\tNew\tblocked\t\d+s\tthe actor has no call New/)
    assert.include((yield* dkvctl("status", "-w", "json")).text, "1 blocked or paused inbox")
    control.isBroken = true
    yield* run(Effect.forEach(["ann", "bob", "cid", "dan"], (id) => Counter.send(id).Add({ by: 5 })))
    const [first, second, third] = yield* messages("failed", 4)
    control.isBroken = false
    for (const args of [[], ["--all", "--id", "ann"]]) {
      assert.strictEqual(yield* exitCode("actors", "retry", ...args), 2)
    }
    assert.strictEqual(yield* exitCode("actors", "retry", first!.message, second!.message), 0)
    for (const args of [["--type", type, "--id", third!.id], ["--all"]]) {
      assert.strictEqual((yield* dkvctl("actors", "retry", ...args)).text, "1\n")
    }
    yield* messages("failed", 0)
  })))

it.effect("the timers of one actor come in the order of their times", () =>
  inVirtualTime(Effect.gen(function*() {
    const { dkvctl, run } = yield* setUp
    yield* run(Effect.forEach([3, 1, 2], (by) => Counter.send("ann").Add({ by }, { delay: by * 60_000 })))
    const { text } = yield* dkvctl("actors", "timers", type, "ann", "-w", "table")
    assert.match(text, /timer[ |]+repeats.*"by":1.*"by":2.*"by":3/is)
  })))

it.effect("a cancelled timer does not fire, and the next one does", () =>
  inVirtualTime(Effect.gen(function*() {
    const { exitCode, messages, run } = yield* setUp
    yield* run(Effect.forEach([2, 3], (by) => Counter.send("ann").Add({ by }, { delay: by * 1000 })))
    const [first] = yield* messages("timers", 2)
    assert.strictEqual(yield* exitCode("actors", "cancel", type, "ann", first!.message), 0)
    assert.strictEqual(yield* until(run(Counter.state("ann")), (state) => state > 0), 3)
  })))

it.effect("an actor that is purged in memory begins again, and others keep what they have", () =>
  inVirtualTime(Effect.gen(function*() {
    const { begun, control, exitCode, json, keys, messages, run } = yield* setUp
    const [ann, once] = [Counter.call("ann"), { idempotencyKey: "once" }]
    yield* run(Effect.andThen(ann.Add({ by: 1 }, once), Counter.call("anne").Add({ by: 1 })))
    yield* run(Counter.send("ann").Add({ by: 2 }, { delay: "1 day" }))
    control.gate.closeUnsafe()
    yield* run(Counter.send("ann").Add({ by: 4 }))
    yield* run(Counter.send("ann").Add({ by: 8 }))
    yield* Effect.andThen(begun(3), messages("inbox", 2))
    assert.deepStrictEqual(yield* json("actors", "purge", type, "ann"), { hadState: true, messages: 3, results: 1 })
    for (const prefix of ["request/", "reply/", "shard/", "finished/failed/"]) assert.isEmpty(yield* keys(prefix))
    assert.strictEqual(yield* exitCode("actors", "purge", type, "ann"), 3)
    control.gate.openUnsafe()
    assert.strictEqual(yield* run(ann.Add({ by: 16 }, once)), 16)
    // Now it is idle, with its state in memory. A read, and a message that is sent, must notice the purge too.
    yield* json("actors", "purge", type, "ann")
    assert.strictEqual(yield* run(ann.Get()), 0)
    yield* run(ann.Add({ by: 32 }))
    yield* json("actors", "purge", type, "ann")
    yield* run(Counter.send("ann").Add({ by: 64 }))
    assert.strictEqual(yield* run(ann.Get()), 64)
    assert.strictEqual(yield* run(Counter.state("anne")), 1)
  })))

it.effect("help and completions have the commands of both groups", () =>
  inVirtualTime(Effect.gen(function*() {
    const { dkvctl } = yield* Application.make
    assert.match(stripVTControlCharacters((yield* dkvctl("--help")).text), /actors +Inspect.*\n +workflows +Inspect/)
    assert.include((yield* dkvctl("actors", "--help")).text, "purge-failed")
    assert.include((yield* dkvctl("workflows", "list", "--help")).text, "--status")
    assert.match((yield* dkvctl("--completions", "bash")).text, /purge-failed[^]*interrupt/)
  })))
