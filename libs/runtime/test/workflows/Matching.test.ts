/** Parallel calls to one method behind promises, which end in another order in a replay. */
import { assert } from "@effect/vitest"
import { Clock, Duration, Effect, Layer, Schema, Stream } from "effect"
import { Rpc } from "effect/rpc"
import { Workflow } from "effect/workflow"
import { Actor, Workflows } from "../../src/index.ts"
import {
  act,
  atOnce,
  type Body,
  compensated,
  ends,
  go,
  inOrder,
  interrupt,
  no,
  note,
  ok,
  type open,
  program,
  refusal,
  replay,
  step,
  test
} from "./Flows.ts"

type Flows = Effect.Success<typeof open>

const Shelf = Actor.make("Shelf", {
  state: Schema.Int,
  initial: 0,
  calls: [
    Rpc.make("Take", { payload: { item: Schema.String, time: Schema.Int }, success: Schema.String }),
    Rpc.make("Give", { payload: { item: Schema.String } }),
    Rpc.make("Count", { payload: { time: Schema.Int } })
  ]
})

const withShelf = (body: Body) =>
  Layer.merge(
    program(body),
    Shelf.toLayer(() => ({
      Take: ({ item }) => Effect.as(Effect.delay(note(item), item === "jam" ? 500 : 10), item),
      Give: ({ item }) => note(`give ${item}`),
      Count: () => Effect.void
    }))
  )

const take = (item: string, shelf = "one", time = 0) => Effect.orDie(Shelf.call(shelf).Take({ item, time }))

/** Waits outside of the steps. */
const promises = Effect.map(Clock.Clock, (clock) => (millis: number) => clock.sleep(Duration.millis(millis)))

/** Random times for them. */
const lengths = (seed: number): () => number => {
  let random = seed * 104_729
  return () => 10 + 20 * Math.floor((random = (random * 48_271 + 11) % (2 ** 31 - 1)) / 7 % 9)
}

const thenGo = (body: Body): Body => Effect.tap(body, go)

const lossOfRecord = "that another call has taken"

test("calls that have ended in turn keep their results", function*(flows) {
  const promise = yield* promises
  const order = (tea: number, cup: number) =>
    withShelf(thenGo(atOnce(Effect.andThen(promise(tea), take("tea")), Effect.andThen(promise(cup), take("cup")))))
  yield* Effect.all([flows.deploy(order(10, 500)), flows.suspend()])
  yield* Effect.all([flows.deploy(order(500, 10)), flows.signal()])
  yield* ends(flows, "tea,cup; tea,cup")
  assert.isEmpty([...flows.logged("payload"), ...flows.logged(lossOfRecord)])
})

/** `tea` has its record, and the promise before `cup` is still open when the run moves. */
const moved = Effect.fnUntraced(function*(
  flows: Flows,
  branch: (item: string) => Body,
  [tea, cup]: readonly [number | undefined, number | undefined]
) {
  const promise = yield* promises
  const after = (millis: number | undefined, item: string): Body =>
    Effect.andThen(millis === undefined ? Effect.void : promise(millis), branch(item))
  const order = (tea: number | undefined, cup: number | undefined) =>
    withShelf(thenGo(atOnce(after(cup, "cup"), after(tea, "tea"))))
  yield* Effect.all([flows.deploy(order(10, 1e6)), flows.start(), Effect.sleep(1000)])
  yield* Effect.all([flows.deploy(order(tea, cup)), Effect.sleep(10_000)])
})

for (
  const [name, millis] of [
    ["soon", [50, 10]],
    ["much later", [3000, 10]],
    ["at once, as from a cache", [undefined, undefined]]
  ] as const
) {
  test(`a new call takes no record of a branch that comes ${name}`, function*(flows) {
    yield* Effect.all([moved(flows, take, millis), flows.signal()])
    yield* ends(flows, "cup,tea; tea,cup")
    assert.isEmpty([...flows.logged("payload"), ...flows.logged(lossOfRecord)])
  })
}

test(
  "a step that has begun with the result of another call is reported, and each call takes effect once",
  function*(flows) {
    const branch = (item: string): Body => item === "cup" ? Effect.tap(take(item), act("wrap")) : take(item)
    yield* Effect.all([moved(flows, branch, [3000, 10]), flows.signal()])
    yield* ends(flows, "cup,tea; tea,wrap,cup")
    assert.lengthOf(flows.logged(lossOfRecord), 1)
  }
)

test("each of these calls is compensated once", function*(flows) {
  yield* Effect.all([moved(flows, (item) => compensated(take(item)), [50, 10]), flows.repair(interrupt)])
  assert.strictEqual(yield* flows.outcome(), "interrupted")
  assert.sameMembers(flows.seen, ["tea", "cup", "undo tea", "undo cup"])
})

const sendFor = (item: string): Body =>
  compensated(Effect.as(Effect.orDie(Shelf.send("one").Take({ item, time: 0 })), item))

test(
  "an interrupt undoes the call that has taken place, although its branch is still in its promise",
  function*(flows) {
    const promise = yield* promises
    const order = (tea: number, cup: number) =>
      withShelf(atOnce(inOrder(promise(tea), sendFor("tea"), go), inOrder(promise(cup), sendFor("cup"), go)))
    yield* Effect.all([flows.deploy(order(10, 1e6)), flows.start(), Effect.sleep(1000)])
    yield* Effect.all([
      flows.deploy(program(Effect.die("a bug"))),
      flows.repair(interrupt),
      flows.deploy(order(3000, 10))
    ])
    yield* ends(flows, "interrupted; tea,undo tea")
  }
)

test("messages that have changed places keep their compensations in a replay of the undoing", function*(flows) {
  const promise = yield* promises
  const branch = (millis: number, item: string) =>
    inOrder(
      promise(millis),
      Workflow.withCompensation(
        Effect.orDie(Shelf.send("one").Take({ item, time: 0 })),
        () => Effect.andThen(Effect.orDie(Shelf.call("one").Give({ item })), Effect.asVoid(go))
      )
    )
  const order = (tea: number, cup: number) => withShelf(inOrder(atOnce(branch(tea, "tea"), branch(cup, "cup")), no))
  yield* Effect.all([flows.deploy(order(10, 100)), flows.suspend()])
  yield* Effect.all([flows.deploy(order(100, 10)), flows.signal()])
  yield* ends(flows, "failed: no; tea,cup,give cup,give tea")
})

test("a method whose payloads contain the time leaves another its records", function*(flows) {
  const promise = yield* promises
  const order = (tea: number, cup: number) =>
    withShelf(inOrder(
      Effect.orDie(Shelf.call("one").Count({ time: tea })),
      atOnce(inOrder(promise(tea), compensated(take("tea"))), inOrder(promise(cup), compensated(take("cup")))),
      go
    ))
  yield* Effect.all([flows.deploy(order(10, 100)), flows.suspend()])
  yield* Effect.all([flows.deploy(order(100, 10)), flows.repair(interrupt)])
  yield* ends(flows, "interrupted; tea,cup,undo cup,undo tea")
  assert.lengthOf(flows.logged("payload"), 1)
  assert.lengthOf(flows.logged(`"Shelf/one/Count"`), 1)
})

test("a failure of a promise ends its run at once, although a payload contains the time", function*(flows) {
  const promise = yield* promises
  const order = (time: number) =>
    withShelf(ok(
      promise(10),
      compensated(take("tea", "one", time)),
      go,
      atOnce(inOrder(Workflows.sleep("cool off", 5000), act("ship")), inOrder(promise(100), no))
    ))
  yield* Effect.all([flows.deploy(order(5)), flows.suspend(), flows.deploy(order(6)), flows.signal()])
  yield* ends(flows, "failed: no; tea,undo tea")
})

test("a trial finds a call with the time that its pass has made after matching by payload", function*(flows) {
  const promise = yield* promises
  let time = 0
  const order = (tea: number, cup: number) =>
    withShelf(ok(
      atOnce(inOrder(promise(tea), take("tea")), inOrder(promise(cup), take("cup"))),
      go,
      Effect.suspend(() => take("log", "other", time++)),
      atOnce(compensated(act("pay", 500)), refusal(100))
    ))
  yield* Effect.all([flows.deploy(order(10, 100)), flows.suspend(), flows.deploy(order(100, 10)), flows.signal()])
  yield* ends(flows, "failed: no; tea,cup,log,pay,undo pay")
})

for (const seed of [2, 16, 45]) {
  test(`late calls behind promises of any length are compensated without a long wait (seed ${seed})`, function*(flows) {
    const [promise, millis] = [yield* promises, lengths(seed)]
    const body = Effect.suspend(() => {
      const branches = ["tea", "jam", "cup"].map((item) => inOrder(promise(millis()), compensated(take(item))))
      return ok(go, Effect.tapError(atOnce(...branches, refusal(130)), () => act("mail", 1000)))
    })
    yield* Effect.all([flows.deploy(withShelf(body)), flows.suspend(), flows.deploy(withShelf(body)), flows.signal()])
    assert.strictEqual(yield* Effect.timeout(flows.outcome(), 9000), "failed: no")
    const undone = flows.seen.filter((text) => text.startsWith("undo"))
    const done = flows.seen.filter((text) => text !== "mail" && !undone.includes(text))
    assert.sameMembers(undone, done.map((text) => `undo ${text}`))
  })
}

for (const seed of [1, 49, 57]) {
  test(`branches with equal messages end, and send each once (seed ${seed})`, function*(flows) {
    const [promise, millis] = [yield* promises, lengths(seed)]
    const branch = (item: string, at: number) => inOrder(promise(millis()), sendFor(item), act(`wrap ${at}`))
    const body = withShelf(Effect.suspend(() => ok(atOnce(...["tea", "tea", "cup"].map(branch)), go)))
    yield* Effect.all([flows.deploy(body), flows.suspend(), flows.deploy(body), flows.signal()])
    assert.strictEqual(yield* Effect.timeout(flows.outcome(), 30_000), "ok")
    assert.sameMembers(flows.seen, ["tea", "tea", "cup", "wrap 0", "wrap 1", "wrap 2"])
  })
}

test("a late result that leads to a further call does not hold up the undoing", function*(flows) {
  const promise = yield* promises
  const order = (tea: number, cup: number) =>
    withShelf(Effect.suspend(() => {
      let hasJam = false
      return ok(
        atOnce(inOrder(promise(tea), take("tea")), inOrder(promise(cup), take("cup"))),
        go,
        Effect.race(compensated(Effect.tap(take("jam", "other"), Effect.sync(() => hasJam = true))), act("quick", 100)),
        Effect.suspend(() => hasJam ? inOrder(promise(10), take("spoon")) : Effect.void),
        compensated(act("invoice", 1000)),
        no
      )
    }))
  yield* Effect.all([flows.deploy(order(10, 100)), flows.suspend(), flows.deploy(order(100, 10)), flows.signal()])
  yield* ends(flows, "failed: no; tea,cup,quick,jam,invoice,undo invoice")
  assert.lengthOf(flows.logged("would change the later steps"), 1)
})

test("a call that is repeated in turn does not cost the slow loser of its race a compensation", function*(flows) {
  const promise = yield* promises
  const race = Effect.race(take("jam"), inOrder(promise(400), compensated(take("jam", "other"))))
  const body = ok(
    take("jam"),
    atOnce(race, inOrder(act("load", 300), promise(300), act("mail"))),
    act("wait", 2000),
    no
  )
  yield* flows.deploy(withShelf(body))
  yield* ends(flows, "failed: no; jam,load,jam,mail,jam,wait,undo jam")
})

test("a restart of a finished run leaves each call its record", function*(flows) {
  const promise = yield* promises
  const order = (tea: number, cup: number) =>
    withShelf(
      Effect.tap(
        atOnce(
          ...([[tea, "tea"], [cup, "cup"]] as const).map(([millis, item]) =>
            Effect.andThen(promise(millis), take(item))
          )
        ),
        act("ship", 100)
      )
    )
  yield* Effect.all([flows.deploy(order(10, 100)), flows.outcome(), flows.deploy(order(100, 10))])
  yield* flows.repair({ action: "restart", from: "ship/1" })
  yield* ends(flows, "tea,cup; tea,cup,ship,ship")
})

const notSent = "may never be sent"

for (const [name, last] of [["goes on", act("ship")], ["ends", Effect.void]] as const) {
  test(`a payload that new code has changed gets a warning when the run ${name}`, function*(flows) {
    const send = (item: string) => Effect.orDie(Shelf.send("one").Take({ item, time: 0 }))
    const first = withShelf(ok(atOnce(send("tea"), send("cup")), act("pack", 100)))
    yield* Effect.all([flows.deploy(first), flows.outcome()])
    yield* flows.deploy(withShelf(ok(send("cup"), send("jam"), last === Effect.void ? last : inOrder(last, go))))
    yield* Effect.all([flows.repair({ action: "restart", from: "pack/1" }), Effect.sleep(5000)])
    assert.notInclude(flows.seen, "jam")
    assert.lengthOf(flows.logged(notSent), 1)
  })
}

test("recorded messages that change places get no warning", function*(flows) {
  const order = (...items: ReadonlyArray<string>) => withShelf(ok(...items.map(sendFor), go))
  yield* Effect.all([flows.deploy(order("tea", "cup")), flows.suspend(), flows.deploy(order("cup", "tea"))])
  yield* Effect.andThen(flows.signal(), ends(flows, "ok; tea,cup"))
  assert.isEmpty(flows.logged("payload"))
})

test("calls behind promises get one warning for all actors if their payloads contain the time", function*(flows) {
  const promise = yield* promises
  const order = (time: number) =>
    withShelf(ok(atOnce(...["a", "b"].map((shelf) => inOrder(promise(10), take("tea", shelf, time)))), go))
  yield* Effect.all([flows.deploy(order(5)), flows.suspend(), flows.deploy(order(6)), flows.signal()])
  yield* ends(flows, "ok; tea,tea")
  assert.lengthOf(flows.logged(notSent), 1)
})

test("one further replay is enough for all actors of a type", function*(flows) {
  const shelves = ["a", "b", "c", "d"]
  let replays = 0
  const branch = (item: string) =>
    Effect.andThen(
      Effect.sync(() => replays += Number(item === "cup")),
      atOnce(...shelves.map((shelf) => take(item, shelf)))
    )
  yield* moved(flows, branch, [15, 10])
  assert.deepStrictEqual(flows.seen.join(" "), "tea tea tea tea cup cup cup cup")
  assert.strictEqual(replays, 2)
})

/** The commit of the actor for this many calls is the last one of the first runner. */
const crash = Effect.fnUntraced(function*(flows: Flows, first: Body, next: Body, calls = 1) {
  const crashed = yield* flows.add(
    withShelf(first),
    {},
    { around: (commit) => Effect.suspend(() => flows.seen.length >= calls ? Effect.tap(commit, cut) : commit) }
  )
  const cut: Effect.Effect<void> = crashed.setCut(true)
  yield* Effect.addFinalizer(() => crashed.setCut(false))
  yield* Effect.all([flows.start(), Effect.sleep(1000), flows.add(withShelf(next))])
})

test("a call that a crash has cut off keeps its idempotency key", function*(flows) {
  const promise = yield* promises
  const order = (tea: number, cup: number) =>
    atOnce(Effect.andThen(promise(tea), take("tea")), Effect.andThen(promise(cup), take("cup")))
  yield* crash(flows, order(10, 1e6), order(3000, 10))
  yield* ends(flows, "tea,cup; tea,cup")
  assert.isEmpty([...flows.logged("payload"), ...flows.logged(lossOfRecord)])
}, 120_000)

for (const calls of [1, 2]) {
  test(
    `a body whose payloads contain the time gets no made-up result after a crash in call ${calls}`,
    function*(flows) {
      const promise = yield* promises
      const got = new Set<string>()
      const order = (time: number) =>
        ok(
          ...["tea", "cup", "pot"].map((item) =>
            inOrder(promise(10), Effect.map(take(item, "one", time), (item) => got.add(item)))
          )
        )
      yield* crash(flows, order(5), order(6), calls)
      yield* ends(flows, "ok; tea,cup,pot")
      assert.deepStrictEqual([...got], ["tea", "cup", "pot"])
      assert.isEmpty(flows.logged("is blocked"))
    },
    120_000
  )
}

test("a heartbeat beside such a call does not hold up its run until a deadline", function*(flows) {
  const promise = yield* promises
  const order = (time: number) =>
    Effect.raceFirst(
      ok(promise(10), Effect.raceFirst(take("tea", "one", time), Effect.forever(Effect.sleep(1000)))),
      Effect.as(Workflows.sleep("deadline", 50_000), "too late")
    )
  yield* crash(flows, order(5), order(6))
  yield* ends(flows, "ok; tea")
}, 120_000)

test("calls in turn keep their order if a later one has the payload of a record", function*(flows) {
  const promise = yield* promises
  const order = (first: string) => withShelf(ok(promise(10), take(first), go, take("tea")))
  yield* Effect.all([flows.deploy(order("tea")), flows.suspend()])
  yield* Effect.all([flows.deploy(order("jam")), flows.signal()])
  yield* ends(flows, "ok; tea,tea")
  assert.isEmpty(flows.logged("is blocked"))
  assert.lengthOf(flows.logged("has the payload of another"), 1)
})

const mail = step("mail", 1000)

for (
  const [name, warnings, bodyOf] of [
    ["in branches that await promises", 1, (late) => atOnce(inOrder(late, mail), inOrder(late, late, mail))],
    ["in turn", 0, (late) => inOrder(late, mail, late, mail)],
    ["at once after one promise", 0, (late) => inOrder(late, atOnce(mail, mail))]
  ] satisfies Array<[string, number, (late: Body) => Body]>
) {
  test(`steps with one name get ${warnings > 0 ? "a" : "no"} warning ${name}`, function*(flows) {
    const promise = yield* promises
    yield* Effect.all([flows.deploy(program(bodyOf(promise(10)))), flows.outcome()])
    assert.lengthOf(flows.logged("shares its name"), warnings)
  })
}

test("a call behind a promise is logged if version 0.2.0 has recorded that of another branch", function*(flows) {
  const promise = yield* promises
  const order = (tea: number, cup: number) =>
    withShelf(ok(atOnce(inOrder(promise(tea), take("tea")), inOrder(promise(cup), take("cup")))))
  const runner = yield* flows.deploy(order(10, 1e6))
  yield* Effect.all([flows.start(), Effect.sleep(1000), runner.stop])
  for (const { key, value } of yield* Stream.runCollect(flows.client.stream({ prefix: "actors/" }))) {
    const text = new TextDecoder().decode(value)
    if (text.includes("\"digest\":")) yield* flows.client.put(key, text.replace(/"digest":"[^"]*",/, ""))
  }
  yield* flows.deploy(order(500, 10))
  assert.strictEqual(yield* flows.outcome(), "ok")
  assert.lengthOf(flows.logged("as in version 0.2.0"), 1)
})

test("a call without a payload does not count as one of version 0.2.0", function*(flows) {
  const Lamp = Actor.make("Lamp", {
    state: Schema.Int,
    initial: 0,
    calls: [Rpc.make("Dim", { payload: Schema.UndefinedOr(Schema.Int) })]
  })
  const dim = (level?: number): Body => Effect.orDie(Lamp.call("one").Dim(level))
  const body = ok(dim(), replay, (yield* promises)(100), dim(5))
  yield* flows.deploy(Layer.merge(program(body), Lamp.toLayer(() => ({ Dim: () => Effect.void }))))
  assert.strictEqual(yield* flows.outcome(), "ok")
  assert.isEmpty(flows.logged("0.2.0"))
})
