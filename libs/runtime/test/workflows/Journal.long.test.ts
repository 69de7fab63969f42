/** What a journal costs, and that a run needs nothing else. */
import { Client, ClientError } from "@dkv/client"
import { assert, it } from "@effect/vitest"
import { Array as Arr, Effect, Layer, Queue, Schema, Stream } from "effect"
import { DurableQueue } from "effect/workflow"
import { Workflows } from "../../src/index.ts"
import type { Row } from "@dkv/workflows/journal/Format"
import { Unseen } from "@dkv/workflows/requests/StartBatches"
import * as Runners from "../Runners.ts"
import { millisOf } from "../Virtual.ts"
import { act, Child, Counter, event, Flow, go, inOrder, Jobs, note, program, step, test, worker } from "./Flows.ts"

test(
  "a step of a young run that waits writes only a line, and a replayed step nothing",
  function*({ client, deploy, outcome, signal, suspend }) {
    const written: Array<unknown> = []
    yield* deploy(
      program(({ id }) =>
        inOrder(...Arr.makeBy(Number(id), (at) => inOrder(Workflows.step("a", Effect.void), act(`b${at}`))), go)
      )
    )
    yield* Effect.forkScoped(
      Stream.runForEach(client.watch({ prefix: "actors/" }), ({ changes }) =>
        // The timer of the runner deletes idle slots, and that of the caller renews its credential.
        Effect.sync(() =>
          written.push(
            ...changes.filter(({ _tag, key }) =>
              !/^(Delete actors\/journal|\w+ actors\/caller)\//.test(`${_tag} ${Client.keyText(key)}`)
            )
          )
        ))
    )
    const count = <E>(effect: Effect.Effect<unknown, E>) =>
      Effect.map(Effect.andThen(effect, Effect.sleep(1000)), () => written.splice(0).length)
    const costs = (id: string) => Effect.all([count(suspend(id)), count(Effect.andThen(signal("go", id), outcome(id)))])
    yield* costs("2")
    const [first, replayed] = yield* costs("1")
    assert.deepStrictEqual(yield* costs("21"), [first + 40, replayed])
  }
)

test("a step is not repeated if the answer to its commit is lost", function*({ deploy, outcome, run, seen }) {
  let commits = 0
  const around: Runners.Faulty["around"] = (commit) =>
    Effect.tap(
      commit,
      () =>
        seen.length > 0 && commits++ % 3 === 0
          ? Effect.fail(new ClientError({ reason: "Unknown", message: "no answer" }))
          : Effect.void
    )
  const both = inOrder(step("a"), Effect.orDie(Counter.send("a").Add()))
  yield* Effect.all([deploy(program(inOrder(both, both, both)), {}, { around }), outcome(), Effect.sleep(3000)])
  assert.deepStrictEqual([seen.length, yield* run(Counter.state("a"))], [3, 3])
})

const forgetful = { retention: { workflows: 0 } }

test(
  "a shared child runs once, although its first parent was removed",
  function*({ deploy, outcome, seen, signal, suspend }) {
    yield* deploy(program(inOrder(Child.execute({ id: "shared" }), go)), { retention: { workflows: 1000 } })
    yield* Effect.all([
      suspend("a"),
      Effect.sleep(2000),
      suspend("b"),
      signal("go", "a"),
      Effect.sleep(8000),
      signal("go", "b")
    ])
    assert.deepStrictEqual([yield* outcome("b"), seen], ["child,go", ["child"]])
  }
)

test(
  "a key that is used again gets its own job, and not the late event of the run before",
  function*({ deploy, keys, outcome, seen, signal }) {
    yield* deploy(
      Layer.merge(
        worker,
        program(inOrder(DurableQueue.process(Jobs, { id: "a" }), Workflows.wait(event(), { timeout: "500 millis" })))
      ),
      forgetful
    )
    const first = yield* outcome()
    yield* Effect.andThen(Runners.until(keys("request/"), Arr.isArrayEmpty), signal())
    assert.deepStrictEqual([yield* outcome(), seen], [first, ["job a", "job a"]])
  }
)

test("a finished run leaves no timer", function*({ deploy, keys, outcome, repair, signal, suspend }) {
  yield* Effect.all([deploy(program(Effect.race(go, Workflows.sleep("long", "30 days")))), suspend("a"), suspend("b")])
  assert.lengthOf(yield* keys("shard/"), 2)
  yield* Effect.all([signal("go", "a"), repair({ action: "interrupt" }, "b"), outcome("a"), outcome("b")])
  assert.isEmpty((yield* keys("shard/")).filter((key) => key.includes("/timer/")))
  yield* Runners.until(keys("shard/"), Arr.isArrayEmpty)
})

test(
  "a run goes on with an empty journal, and its caller gets the last result",
  function*({ deploy, keys, outcome, seen }) {
    yield* deploy(
      program(({ id, round = 0 }) =>
        round === 20 ? Effect.fail("end") : inOrder(step("a"), Workflows.continueWith(Flow, { id, round: round + 1 }))
      )
    )
    assert.deepStrictEqual([yield* outcome(), seen], ["failed: end", Arr.replicate("a", 20)])
    const { earlier = [], own = [] } = Object.groupBy(
      yield* keys("request/"),
      (key) => key.includes("/Past/") ? "earlier" : "own"
    )
    assert.lengthOf(earlier, 5)
    assert.isBelow(own.length, 4)
  }
)

test(
  "more runs than places end, although they need actors and children of their own type",
  function*({ deploy, outcome, run }) {
    const call = (id: string) => Effect.orDie(Counter.call(id).Add())
    yield* deploy(
      program(({ id, round }) =>
        round === 1 ? call("all") : inOrder(call(id), Flow.execute({ id: `${id}+`, round: 1 }))
      ),
      { sharding: { maxResidentEntities: 4 } }
    )
    yield* Effect.forEach(Arr.range(1, 20), (id) => outcome(String(id)), { concurrency: "unbounded" })
    assert.strictEqual(yield* run(Counter.state("all")), 20)
  }
)

test("a sleeping run does not delay the stop of its runner", function*({ deploy, suspend }) {
  const { stop } = yield* Effect.tap(deploy(program(Workflows.sleep("nap", 30_000))), suspend())
  assert.isBelow(yield* millisOf(stop), 1000)
})

test(
  "a run whose step ends its process is paused, and the runs beside it end",
  function*({ add, outcome, reaches, repair, start }) {
    const crashes = yield* Queue.unbounded<void>()
    let isMended = false
    const deadly = Effect.suspend(() =>
      isMended ? Effect.void : Effect.andThen(Queue.offer(crashes, undefined), Effect.never)
    )
    const layer = program(({ id }) => id === "one" ? Workflows.step("deadly", deadly) : step("slow", 500))
    yield* Effect.andThen(start(), start("other"))
    for (let deaths = 0; deaths < 6; deaths++) {
      const { setCut } = yield* add(layer)
      yield* Effect.andThen(Queue.take(crashes), Effect.acquireRelease(setCut(true), () => setCut(false)))
    }
    yield* add(layer)
    assert.include((yield* reaches("paused")).error, "seems to end the process")
    assert.strictEqual(yield* outcome("other"), "slow")
    isMended = true
    yield* Effect.andThen(repair({ action: "resume" }), reaches("completed"))
  }
)

test(
  "of runs that start together, a repeated key starts one, and an early event is found",
  function*({ deploy, outcome, seen, signal }) {
    yield* Effect.all([
      deploy(program(({ id }) => id === "early" ? go : step("a"))),
      outcome(),
      signal("go", "early"),
      Effect.sleep(1000)
    ])
    yield* Effect.forEach(["early", "1", ...Arr.range(1, 100).map(String)], (id) => outcome(id), {
      concurrency: "unbounded"
    })
    assert.lengthOf(seen, 101)
  }
)

test("a burst of starts waits in its caller, and not in the store", function*({ process }) {
  let open = 0
  let openMax = 0
  const around: Runners.Faulty["around"] = (commit) =>
    Effect.acquireUseRelease(
      Effect.sync(() => openMax = Math.max(openMax, ++open)),
      () => Effect.delay(commit, 100),
      () => Effect.sync(() => open--)
    )
  const { run } = yield* process(undefined, { sharding: { shardsPerGroup: 2 } }, { around })
  const start = (id: number) => Flow.execute({ id: String(id) }, { discard: true })
  yield* run(Effect.forEach(Arr.range(1, 1500), start, { concurrency: "unbounded" }))
  assert.isAtMost(openMax, 4)
})

test("slow steps start together again after two crashes, and fewer after the third", function*({ add, seen, start }) {
  const layer = program(Workflows.step("slow", Effect.andThen(note("begun"), Effect.sleep(8000))))
  yield* Effect.forEach(Arr.range(1, 30), (id) => start(String(id)))
  for (const together of [30, 30, 30, 16]) {
    const { setCut } = yield* add(layer)
    yield* Runners.until(Effect.sync(() => seen.length), (count) => count > 0)
    yield* Effect.delay(Effect.acquireRelease(setCut(true), () => setCut(false)), 3000)
    assert.lengthOf(seen.splice(0), together)
  }
})

test("only a run that has waited for an event leaves a mark when it is removed", function*({ deploy, keys, outcome }) {
  yield* deploy(
    program(({ id }) => id === "waits" ? Workflows.wait(event(), { timeout: "10 millis" }) : step("a")),
    forgetful
  )
  yield* Effect.all([outcome(), outcome("waits"), Runners.until(keys("request/"), Arr.isArrayEmpty)])
  assert.lengthOf(yield* keys("removed/"), 1)
})

test(
  "a run pauses at the limit of its journal, and can still be undone",
  function*({ deploy, keys, outcome, repair, seen, start }) {
    const large = Workflows.step("large", Effect.succeed("x".repeat(1_040_000)), { success: Schema.String })
    yield* Effect.andThen(deploy(program(inOrder(step("pay"), Effect.forever(large)))), start())
    yield* Effect.andThen(Runners.until(keys("run/paused/"), Arr.isArrayNonEmpty), repair({ action: "interrupt" }))
    assert.deepStrictEqual([yield* outcome(), seen], ["interrupted", ["pay", "undo pay"]])
  }
)

it("a journal counts as empty only at the first sight of a start that is newer than the lock", () => {
  const unseen = new Unseen(10)
  const take = (requestId: string, created: number) =>
    unseen.take({ envelope: { requestId }, isFirstKey: true } as Row, created)
  assert.deepStrictEqual(
    [take("old", 9), take("a", 11), take("b", 11), take("a", 11), take("c", 12), take("b", 11)],
    [false, true, true, false, true, false]
  )
})
