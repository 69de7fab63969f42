/** `Workflows.step`, and the other things that a body does once. */
import { assert } from "@effect/vitest"
import { Array as Arr, Clock, Effect, Option, Schema } from "effect"
import { Workflows } from "../../src/index.ts"
import { atOnce, type Body, Counter, event, go, inOrder, note, program, replay, step, test } from "./Flows.ts"

test("each step of a loop runs, with one key of its own for all its attempts", function*({ deploy, outcome, seen }) {
  const pay = Workflows.step(
    "pay",
    ({ attempt, key }) => Effect.andThen(note(key), attempt === 1 ? Effect.die("down") : Effect.void),
    { retry: { delay: 1000 } }
  )
  yield* Effect.all([deploy(program(inOrder(pay, pay, pay))), outcome("a"), outcome("b")])
  assert.lengthOf(seen, 12)
  assert.deepStrictEqual(seen, [...new Set(seen)].flatMap((key) => [key, key]))
})

test(
  "a step pauses after its attempts, which outlast their runner, and goes on when it is resumed",
  function*({ deploy, outcome, reaches, repair, seen, suspend }) {
    const layer = program(
      Workflows.step(
        "pay",
        ({ attempt }) => Effect.andThen(note(`${attempt}`), attempt < 5 ? Effect.fail("down") : Effect.void),
        { retry: { attempts: 3, delay: 1000 } }
      )
    )
    yield* deploy(layer)
    assert.deepInclude((yield* suspend()).waits[0], { name: "pay", failedAttempts: 1, error: "down" })
    yield* Effect.all([deploy(layer), reaches("paused"), Effect.sleep(5000)])
    assert.strictEqual(seen.join(), "1,2,3")
    yield* Effect.andThen(repair({ action: "resume" }), outcome())
    assert.strictEqual(seen.join(), "1,2,3,4,5")
  }
)

test("a declared error is a result, and a timeout is tried again", function*({ deploy, outcome, seen }) {
  const declined = Workflows.step("a", Effect.andThen(note("a"), Effect.fail("no")), { error: Schema.String })
  const hanging = Workflows.step("b", Effect.andThen(note("b"), Effect.never), {
    timeout: "500 millis",
    retry: { attempts: 2, then: "fail" }
  })
  yield* deploy(program(inOrder(Effect.ignore(declined), replay, hanging)))
  assert.match(yield* outcome(), /died: .*"b" has failed in attempt 2: .*timeout of 500 ms/)
  assert.deepStrictEqual(seen, ["a", "b", "b"])
})

test("parallel branches with the same names keep their results in a replay", function*({ deploy, outcome }) {
  const echo = (text: string, millis: number) =>
    Workflows.step("echo", Effect.as(Effect.sleep(millis), text), { success: Schema.String })
  yield* deploy(
    program(Effect.tap(atOnce(inOrder(echo("a", 300), echo("b", 0)), inOrder(echo("c", 0), echo("d", 0))), replay))
  )
  assert.strictEqual(yield* outcome(), "a,b,c,d")
})

test("a race keeps its winner in a replay", function*({ deploy, outcome, signal, suspend }) {
  yield* deploy(
    program(
      Effect.tap(inOrder(Effect.race(step("slow", 100), step("fast")), Effect.race(go, Effect.as(replay, "late"))), go)
    )
  )
  yield* Effect.all([suspend(), Effect.sleep(3000), signal()])
  assert.strictEqual(yield* outcome(), "fast,late")
})

for (const [name, slow] of Object.entries<Body>({ step: step("slow", 2000), event: go })) {
  test(
    `a plain timeout of the ${name} has the same outcome in a replay`,
    function*({ deploy, outcome, signal, start }) {
      const timed = Effect.map(Effect.timeoutOption(slow, 1000), ({ _tag }) => _tag)
      yield* Effect.all([
        deploy(program(Effect.tap(timed, inOrder(step("next"), go, replay)))),
        start(),
        Effect.sleep(5000),
        signal()
      ])
      assert.strictEqual(yield* outcome(), "None")
    }
  )
}

test(
  "a wait that has timed out stays so, and the next one gets the event",
  function*({ deploy, outcome, signal, start }) {
    const wait = Effect.map(Workflows.wait(event(), { timeout: 2000 }), Option.getOrElse(() => "none"))
    yield* Effect.all([deploy(program(Effect.tap(inOrder(wait, wait), replay))), start(), Effect.delay(signal(), 3000)])
    assert.strictEqual(yield* outcome(), "none,go")
  }
)

test("a call or a send in the body takes effect once", function*({ deploy, outcome, run }) {
  const both = Effect.orDie(Effect.andThen(Counter.call("a").Add(), Counter.send("a").Add()))
  yield* Effect.andThen(deploy(program(inOrder(both, replay, both, replay))), outcome())
  assert.strictEqual(yield* run(Counter.state("a")), 4)
})

test("a step within a step pauses the run, which no catch can prevent", function*({ deploy, reaches, start }) {
  yield* deploy(program(Workflows.step("outer", step("inner"), { retry: { attempts: 1, then: "fail" } })))
  yield* start()
  assert.include((yield* reaches("paused")).error, `"inner" is within another step`)
})

const ids = Arr.range(1, 12).map(String)

test(
  "a limit of concurrency holds across runners, and interrupted runs give up their tickets",
  function*({ add, keys, outcome, repair, start }) {
    let [running, most] = [0, 0]
    const work = Effect.acquireUseRelease(
      Effect.sync(() => most = Math.max(most, ++running)),
      () => Effect.sleep(1000),
      () => Effect.sync(() => running--)
    )
    const layer = program(Workflows.step("ask", work, { limit: { key: "a/b", concurrent: 3 } }))
    yield* Effect.all([
      add(layer),
      add(layer),
      Effect.sleep(1000),
      Effect.forEach(ids, (id) => start(id)),
      Effect.sleep(500)
    ])
    for (const id of ids.slice(0, 6)) yield* repair({ action: Number(id) % 2 === 0 ? "kill" : "interrupt" }, id)
    yield* Effect.forEach(ids, (id) => outcome(id))
    assert.deepStrictEqual([most, yield* keys("limit/")], [3, []])
  }
)

test("a limit of rate spaces the steps", function*({ deploy, outcome }) {
  const times: Array<number> = []
  yield* deploy(
    program(
      Workflows.step("ask", Effect.map(Clock.currentTimeMillis, (now) => void times.push(now)), {
        limit: { key: "a", perMinute: 120 }
      })
    )
  )
  yield* Effect.forEach(ids, (id) => outcome(id), { concurrency: "unbounded" })
  assert.lengthOf(times, 12)
  for (const [at, time] of times.entries()) assert.closeTo(time - times[0]!, 500 * at, 100)
})

for (const concurrent of [undefined, 5]) {
  test(
    `a rate follows the living runs and the present code, with ${concurrent ?? "any"} steps at once`,
    function*(flows) {
      const { deploy, keys, outcome, repair, seen, start } = flows
      const at = (perMinute: number) =>
        program(({ id }) => Workflows.step("ask", note(id), { limit: { key: "a", concurrent, perMinute } }))
      yield* deploy(at(5))
      for (const id of ids) yield* Effect.delay(start(id), 20)
      for (const id of ids.slice(1, 6)) yield* Effect.delay(repair({ action: "interrupt" }, id), 100)
      yield* Effect.sleep(12_000)
      assert.deepStrictEqual(seen, [ids[0], ids[6]])
      yield* deploy(at(6000))
      yield* Effect.timeout(Effect.forEach(ids, (id) => outcome(id)), 13_000)
      assert.deepStrictEqual([seen.length, yield* keys("limit/a/")], [7, []])
    }
  )
}

test("runs that have started apart share the transactions of their later steps", function*(flows) {
  const { deploy, outcome } = flows
  const steps = 50
  let commits = 0
  yield* deploy(
    program(Effect.replicateEffect(Workflows.step("work", Effect.yieldNow), steps)),
    {},
    { around: (commit) => Effect.delay(Effect.tap(commit, Effect.sync(() => commits++)), 20) }
  )
  yield* outcome("first")
  commits = 0
  yield* Effect.forEach([0, 30, 55], (millis) => Effect.delay(outcome(String(millis)), millis), { concurrency: 3 })
  assert.isBelow(commits, 1.5 * steps)
})
