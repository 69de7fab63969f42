/** The steps of young runs share keys, and a new owner finds each of them. */
import { Client, ClientError } from "@dkv/client"
import { assert } from "@effect/vitest"
import { Array as Arr, Effect, Fiber, Latch, Layer, Option, Schema, Stream } from "effect"
import { Socket } from "effect/socket"
import { Workflow } from "effect/workflow"
import * as Limits from "@dkv/shards/base/Limits"
import { Actors, Workflows } from "../../src/index.ts"
import * as Runtime from "../../src/start/Runtime.ts"
import * as SharedJournal from "@dkv/workflows/journal/SharedJournal"
import * as Runners from "../Runners.ts"
import { millisOf } from "../Virtual.ts"
import { act, Flow, inOrder, note, type open, program, test } from "./Flows.ts"

type Flows = Effect.Success<typeof open>

const plain = (name: string, work: Effect.Effect<unknown> = Effect.void) =>
  Workflows.step(name, Effect.as(Effect.andThen(note(name), work), name), { success: Schema.String })

/** Two quick steps, and a third that ends when the latch opens. */
const threeSteps = (latch: Latch.Latch) => program(inOrder(plain("a"), plain("b"), plain("c", latch.await)))

const untilSeen = ({ seen }: Flows, count: number) =>
  Runners.until(Effect.sync(() => seen.length), (all) => all >= count)

const stepKeys = ({ keys }: Flows) =>
  Effect.map(keys("request/"), (all) => all.filter((key) => /\/(?:journal|chunk)\//.test(key)))

/** The first execute of a caller opens its connection, so that the next ones start directly. */
const connect = ({ outcome, seen }: Flows, latch: Latch.Latch) =>
  Effect.all([Effect.sleep(1000), latch.open, outcome("first"), Effect.sleep(100), latch.close]).pipe(
    Effect.map(() => void seen.splice(0))
  )

/** The keys that are put from now on. */
const puts = Effect.fnUntraced(function*({ client, revision }: Flows) {
  const all: Array<string> = []
  const changes = client.watch({ prefix: "actors/", only: "puts", afterRevision: yield* revision })
  yield* Effect.forkScoped(
    Stream.runForEach(
      changes,
      ({ changes }) => Effect.sync(() => all.push(...changes.map(({ key }) => Client.keyText(key))))
    )
  )
  return all
})

test("short runs write no key of a step and no message, and leave no slot", function*(flows) {
  const latch = Latch.makeUnsafe()
  yield* Effect.all([flows.deploy(threeSteps(latch)), connect(flows, latch), latch.open])
  const written = yield* puts(flows)
  const outcomes = yield* Effect.forEach(Arr.range(1, 20), (id) => flows.outcome(String(id)), { concurrency: 20 })
  yield* Effect.sleep(3 * Limits.youngMillis)
  assert.deepStrictEqual(outcomes, Arr.replicate("a,b,c", 20))
  assert.isEmpty(written.filter((key) => /\/(?:journal|chunk)\/=|\/inbox\//.test(key)))
  assert.isBelow(written.filter((key) => key.startsWith("actors/journal/")).length, 20)
  assert.isEmpty(yield* flows.keys("journal/"))
})

for (const way of ["the inbox", "a direct start"] as const) {
  const begin = Effect.fnUntraced(function*(flows: Flows, latch: Latch.Latch) {
    if (way === "a direct start") yield* connect(flows, latch)
    const outcome = yield* Effect.forkChild(flows.outcome())
    yield* untilSeen(flows, 3)
    assert.isEmpty(yield* stepKeys(flows))
    assert.lengthOf(yield* flows.keys("shard/"), way === "the inbox" ? 1 : 0)
    return outcome
  })

  test(`after a crash, a run from ${way} repeats only the step that was working`, function*(flows) {
    const latch = Latch.makeUnsafe()
    const { setCut } = yield* flows.add(threeSteps(latch))
    const outcome = yield* begin(flows, latch)
    yield* Effect.acquireRelease(setCut(true), () => setCut(false))
    yield* Effect.all([flows.add(threeSteps(latch)), untilSeen(flows, 4), latch.open])
    assert.deepStrictEqual([yield* Fiber.join(outcome), flows.seen], ["a,b,c", ["a", "b", "c", "c"]])
    yield* Effect.sleep(3 * Limits.youngMillis)
    assert.isEmpty([...yield* flows.keys("journal/"), ...yield* flows.keys("shard/")])
  })

  test(`a runner that stops gives keys to a run from ${way}`, function*(flows) {
    const latch = Latch.makeUnsafe()
    const { stop } = yield* flows.add(program(inOrder(plain("a"), plain("b"), plain("c", latch.await), plain("d"))))
    yield* begin(flows, latch)
    yield* Effect.all([stop, Effect.delay(latch.open, 100)], { concurrency: 2 })
    assert.isNotEmpty(yield* stepKeys(flows))
    assert.lengthOf(yield* flows.keys("shard/"), 1)
    assert.isEmpty(yield* flows.keys("journal/"))
  })

  test(`a run from ${way} gets its keys when it is old`, function*(flows) {
    const latch = Latch.makeUnsafe()
    yield* flows.add(threeSteps(latch))
    const outcome = yield* begin(flows, latch)
    yield* Effect.sleep(5 * Limits.youngMillis)
    assert.isNotEmpty(yield* stepKeys(flows))
    assert.isEmpty(yield* flows.keys("journal/"))
    yield* latch.open
    assert.deepStrictEqual([yield* Fiber.join(outcome), flows.seen], ["a,b,c", ["a", "b", "c"]])
  })

  test(`an operator and a check see the steps of a young run from ${way}`, function*(flows) {
    const latch = Latch.makeUnsafe()
    yield* Effect.all([flows.add(threeSteps(latch)), begin(flows, latch)])
    const { steps } = yield* flows.run(Workflows.show(Flow, "one"))
    assert.deepStrictEqual(steps.map(({ name }) => name), ["a", "b", "c"])
    assert.lengthOf((yield* flows.run(Workflows.list({ status: "running" }))).items, 1)
    const problems = yield* flows.run(Actors.checkStored(Layer.provide(program(plain("other")), flows.queues)))
    assert.match(problems[0]!.reason, /"a"/)
    assert.isEmpty(yield* stepKeys(flows))
  })
}

for (const [change, keyOf] of Object.entries({
  "its start is written again": (start: string) => start,
  "another runner records a step": (start: string) => start.replace(/run\/=$/, "journal/=step%2Fa")
})) {
  test(`a recovery writes nothing if ${change} during it`, function*(flows) {
    const { setCut } = yield* flows.add(threeSteps(Latch.makeUnsafe()))
    yield* Effect.all([flows.start(), untilSeen(flows, 3), Effect.acquireRelease(setCut(true), () => setCut(false))])
    const { store } = yield* flows.run(Runtime.Actors)
    const [start, lines] = [...yield* SharedJournal.read(store)][0]!
    const { value } = Option.getOrThrow(yield* store.client.get(start))
    const getMany: typeof store.client.getMany = (keys) =>
      Effect.tap(store.client.getMany(keys), store.client.put(keyOf(start), value))
    const access = { store: { ...store, client: { ...store.client, getMany } }, nextId: () => "1" }
    yield* SharedJournal.recover(access, lines, { isInDoubt: true, fence: [] })
    assert.lengthOf(yield* stepKeys(flows), keyOf(start) === start ? 0 : 1)
  })
}

test("a run with more steps or bytes than lines may have gets its keys", function*(flows) {
  const large = Workflows.step("large", Effect.succeed("x".repeat(Limits.youngBytesMax)), { success: Schema.String })
  const many = Arr.makeBy(Limits.youngEntriesMax + 1, () => plain("a"))
  yield* flows.deploy(
    program(({ id }) => inOrder(...id === "many" ? many : [plain("a"), large], plain("end", Effect.never))),
    {
      sharding: { entityTerminationTimeout: 100 }
    }
  )
  yield* Effect.all([flows.start("many"), flows.start("large"), untilSeen(flows, Limits.youngEntriesMax + 4)])
  assert.strictEqual(new Set((yield* stepKeys(flows)).map((key) => key.replace(/\/(?:journal|chunk)\/.*/, ""))).size, 2)
})

for (const hasCommitted of [true, false]) {
  for (const lost of [1, 2, 3, 4, 5]) {
    test(
      `a run takes each step once if commit ${lost} has no answer, and has ${hasCommitted ? "" : "not "}arrived`,
      function*(flows) {
        const latch = Latch.makeUnsafe()
        let commits = -Infinity
        const noAnswer = Effect.fail(new ClientError({ reason: "Unknown", message: "no answer" }))
        const around: Runners.Faulty["around"] = (commit) =>
          Effect.suspend(() => ++commits !== lost ? commit : hasCommitted ? Effect.andThen(commit, noAnswer) : noAnswer)
        yield* Effect.all([flows.deploy(threeSteps(latch), {}, { around }), connect(flows, latch), latch.open])
        commits = 0
        assert.deepStrictEqual([yield* flows.outcome(), flows.seen], ["a,b,c", ["a", "b", "c"]])
        yield* Effect.sleep(3 * Limits.youngMillis)
        assert.isEmpty([...yield* flows.keys("journal/"), ...yield* flows.keys("shard/")])
      }
    )
  }
}

test("a slot that another process has deleted stops no run", function*(flows) {
  const latch = Latch.makeUnsafe()
  yield* Effect.all([flows.deploy(threeSteps(latch)), connect(flows, latch), latch.open])
  assert.isAbove((yield* flows.client.deleteRange({ prefix: "actors/journal/" })).deleted, 0)
  assert.deepStrictEqual([yield* flows.outcome(), flows.seen], ["a,b,c", ["a", "b", "c"]])
})

test("a key that is no slot stops no shard, and stays", function*({ client, deploy, keys, outcome }) {
  yield* Effect.all([client.put("actors/journal/a", "notes"), client.put("actors/journal/b", "[1]")])
  yield* deploy(threeSteps(Latch.makeUnsafe(true)))
  assert.strictEqual(yield* outcome(), "a,b,c")
  assert.includeMembers(yield* keys("journal/"), ["a", "b"])
})

test("the old lines of a key do not count for its next run", function*(flows) {
  const latch = Latch.makeUnsafe(true)
  yield* flows.deploy(program(inOrder(plain("a", latch.await), plain("b"))), { retention: { workflows: 0 } })
  yield* flows.outcome()
  const { kvs } = yield* flows.client.page({ prefix: "actors/journal/" })
  yield* Effect.all([
    Runners.until(flows.keys("request/"), Arr.isArrayEmpty),
    latch.close,
    flows.start(),
    untilSeen(flows, 3)
  ])
  for (const [at, { value }] of kvs.entries()) yield* flows.client.put(`actors/journal/${at}`, value)
  assert.isNotEmpty(kvs)
  assert.deepStrictEqual((yield* flows.run(Workflows.show(Flow, "one"))).steps.map(({ name }) => name), ["a"])
  yield* latch.open
})

test("an execute whose answer is lost runs once, although its run is removed at once", function*(flows) {
  const latch = Latch.makeUnsafe()
  let isMute = false
  const muted = (socket: Socket.Socket): Socket.Socket =>
    Socket.make({
      reader: socket.reader,
      writer: Effect.map(socket.writer, (writer) => ({
        ...writer,
        write: (line) => isMute ? Effect.void : writer.write(line)
      }))
    })
  const transport: Runners.Faulty["transport"] = (sound) => ({
    ...sound,
    listen: (address, secret, serve) => sound.listen(address, secret, (socket) => serve(muted(socket)))
  })
  yield* flows.deploy(threeSteps(latch), { retention: { workflows: 0 } }, { transport })
  yield* Effect.andThen(connect(flows, latch), latch.open)
  isMute = true
  const written = yield* puts(flows)
  assert.isAtLeast(yield* millisOf(flows.outcome()), Limits.pingMillis - Limits.tickMillis)
  yield* Effect.sleep(5000)
  assert.deepStrictEqual(flows.seen, ["a", "b", "c"])
  assert.isEmpty(written.filter((key) => key.includes("/inbox/")))
})

test(
  "a caller that cannot reach the runners executes through the inbox, and hardly tries to connect",
  function*(flows) {
    let tries = 0
    yield* flows.deploy(threeSteps(Latch.makeUnsafe(true)))
    const caller = yield* flows.process(
      undefined,
      { sharding: { shardsPerGroup: 2 } },
      { transport: (sound) => ({ ...sound, connect: () => Effect.suspend(() => (tries++, Effect.never)) }) }
    )
    yield* Effect.sleep(1000)
    const millis = yield* millisOf(
      Effect.forEach(Arr.range(1, 10), (id) => caller.run(Flow.execute({ id: String(id) })))
    )
    assert.isBelow(millis, Limits.handshakeMillis)
    assert.strictEqual(tries, 1)
  }
)

test("an execute runs once if its direct start commits late, and its run is removed at once", function*(flows) {
  const latch = Latch.makeUnsafe()
  let delayMillis = 0
  const around: Runners.Faulty["around"] = (commit) =>
    Effect.suspend(() => {
      const millis = delayMillis
      delayMillis = 0
      return millis === 0 ? commit : Effect.delay(commit, millis)
    })
  yield* flows.deploy(threeSteps(latch), { retention: { workflows: 0 } }, { around })
  yield* Effect.all([connect(flows, latch), latch.open, Effect.sleep(8000)])
  delayMillis = 12_000
  yield* Effect.andThen(flows.outcome(), Effect.sleep(15_000))
  assert.deepStrictEqual(flows.seen, ["a", "b", "c"])
})

/** Each character has three bytes. */
const wide = (bytes: number): string => "語".repeat(Math.floor(bytes / 3))

const text = (value: Effect.Effect<string>) => Workflows.step("text", value, { success: Schema.String })

for (const bytes of [Limits.youngBytesMax - 1000, 2.9 * Limits.youngBytesMax]) {
  test(`many results of ${Math.round(bytes)} bytes commit at once`, function*(flows) {
    const latch = Latch.makeUnsafe()
    yield* flows.add(program(Effect.as(text(Effect.as(latch.await, wide(bytes))), "ok")))
    yield* Effect.andThen(Effect.sleep(2000), Effect.forkChild(Effect.delay(latch.open, 500)))
    yield* Effect.forEach(Arr.range(1, 40), (id) => flows.outcome(String(id)), { concurrency: "unbounded" })
    assert.isEmpty(flows.logged("could not"))
  })

  test(`runs with a payload and a result of ${Math.round(bytes)} bytes are recovered`, function*(flows) {
    const latch = Latch.makeUnsafe()
    const Large = Workflow.make("Large", {
      payload: { id: Schema.String, text: Schema.String },
      idempotencyKey: ({ id }) => id
    })
    const body = Effect.asVoid(Effect.andThen(text(Effect.succeed(wide(bytes))), plain("end", latch.await)))
    const layer = Layer.merge(threeSteps(latch), Large.toLayer(() => body))
    const { setCut } = yield* Effect.tap(flows.add(layer), connect(flows, latch))
    const execute = (id: number) => flows.run(Large.execute({ id: String(id), text: wide(bytes - 2000) }))
    const all = yield* Effect.forkChild(Effect.forEach(Arr.range(1, 12), execute, { concurrency: "unbounded" }))
    yield* Effect.andThen(untilSeen(flows, 12), Effect.acquireRelease(setCut(true), () => setCut(false)))
    yield* Effect.all([flows.add(layer), untilSeen(flows, 24), latch.open, Fiber.join(all)])
    assert.isEmpty(flows.logged("could not recover"))
  })
}

test("a kill ends a long first step, also after its shard has left and come back", function*(flows) {
  const layer = program(act("long", 40_000))
  const ids = Arr.range(1, 6).map(String)
  yield* Effect.all([flows.add(layer), Effect.forEach(ids, (id) => flows.start(id)), Effect.sleep(100)])
  const second = yield* Effect.tap(flows.add(layer), Effect.sleep(5000))
  assert.isNotEmpty((yield* flows.keys("request/")).filter((key) => key.endsWith("/lock/=")))
  yield* Effect.andThen(second.stop, Effect.sleep(3000))
  yield* Effect.forEach(ids, (id) => Effect.andThen(flows.repair({ action: "kill" }, id), flows.reaches("failed", id)))
  assert.isEmpty(flows.seen)
})
