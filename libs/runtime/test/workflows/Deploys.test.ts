/** A run that its code cannot replay is blocked, and goes on with code that can. */
import { assert } from "@effect/vitest"
import { Effect, Layer, Schema, Stream } from "effect"
import { Workflow } from "effect/workflow"
import { checkStored } from "../../src/actors/StoredCheck.ts"
import { DurableStream, Workflows } from "../../src/index.ts"
import {
  act,
  atOnce,
  bodyOf,
  child,
  Child,
  Flow,
  go,
  inOrder,
  note,
  ok,
  options,
  program,
  refusal,
  step,
  test
} from "./Flows.ts"

const rest = inOrder(act("pack"), go, step("ship"))
const good = inOrder(step("pay"), rest)

const careless = {
  "no such workflow": [Layer.empty, /has no .*workflow .*Flow/],
  "a new field": [
    Workflow.make("Flow", { ...options, payload: { ...options.payload, coupon: Schema.String } }).toLayer(bodyOf(good)),
    /payload .*coupon/s
  ],
  "an added step": [program(inOrder(step("pay"), step("tax"), rest)), /"pack.*"tax"/],
  "an added step beside a recorded one": [program(atOnce(step("tax"), good)), /asks for the step "tax" at a point/],
  "steps that have changed places": [program(inOrder(act("pack"), step("pay"), go)), /"pay"/],
  "another type of result": [
    program(inOrder(Workflows.step("pay", Effect.succeed(1), { success: Schema.Int }), rest)),
    /result of the step "pay"/
  ],
  "a defect between recorded steps": [program(inOrder(step("pay"), Effect.die("typo"))), /died .*typo/],
  "a defect before the wait": [program(inOrder(step("pay"), act("pack"), Effect.die("typo"))), /died .*typo/],
  "an error between recorded steps": [program(inOrder(step("pay"), Effect.fail("no"))), /"pack/],
  "a renamed step": [program(inOrder(step("charge"), rest)), /"pay".*"charge"/],
  "a renamed last activity": [program(inOrder(step("pay"), act("wrap"), go, step("ship"))), /"pack.*"wrap/],
  "a removed step": [program(rest), /"pay"/]
} as const

for (const [name, [bad, reason]] of Object.entries(careless)) {
  test(`code with ${name} is found before its deploy, and blocks a run until the rollback`, function*(flows) {
    const { deploy, logged, outcome, queues, reaches, run, seen, signal, suspend } = flows
    yield* Effect.andThen(deploy(program(good)), suspend())
    const [problem] = yield* run(checkStored(Layer.provide(bad as ReturnType<typeof program>, queues)))
    assert.match(problem!.reason, reason)
    yield* Effect.andThen(deploy(bad), signal())
    assert.match(String((yield* reaches("blocked")).error), reason)
    yield* Effect.sleep(4000)
    assert.lengthOf(logged("is blocked"), 1)
    yield* deploy(program(good))
    assert.deepStrictEqual([yield* outcome(), seen], ["pay,pack,go,ship", ["pay", "pack", "ship"]])
  })
}

test(
  "a blocked run that is interrupted is undone after the rollback",
  function*({ deploy, outcome, reaches, repair, seen, suspend }) {
    yield* Effect.all([deploy(program(good)), suspend(), deploy(careless["a renamed step"][0])])
    yield* Effect.all([repair({ action: "interrupt" }), reaches("blocked"), deploy(program(good))])
    assert.deepStrictEqual([yield* outcome(), seen], ["interrupted", ["pay", "pack", "undo pay"]])
  }
)

test(
  "a marker is false in a run that has passed it, and true in all others",
  function*({ deploy, outcome, signal, suspend }) {
    const { since, sleep } = Workflows
    yield* Effect.andThen(deploy(program(inOrder(step("pay"), go))), suspend("old"))
    yield* deploy(
      program(Effect.tap(inOrder(since("a"), step("pay"), since("b"), go, since("c")), sleep("replay", 1000)))
    )
    yield* Effect.all([suspend("new"), signal("go", "old"), signal("go", "new")])
    assert.strictEqual(yield* outcome("old"), "false,pay,false,go,true")
    assert.strictEqual(yield* outcome("new"), "true,pay,true,go,true")
  }
)

test("a step with a former name serves the runs of both names", function*({ deploy, outcome, repair, seen, suspend }) {
  const both = Workflows.step("charge", Effect.die("it has run again"), {
    success: Schema.String,
    formerly: "pay",
    undo: (name) => note(`undo ${name}`)
  })
  for (const name of ["pay", "charge"]) yield* Effect.andThen(deploy(program(inOrder(step(name), go))), suspend(name))
  yield* deploy(program(inOrder(both, go)))
  for (const name of ["pay", "charge"]) yield* Effect.andThen(repair({ action: "interrupt" }, name), outcome(name))
  assert.deepStrictEqual(seen, ["pay", "charge", "undo pay", "undo charge"])
})

test(
  "a defect after the end of the journal pauses the run, and undoes nothing",
  function*({ deploy, reaches, seen, signal, suspend }) {
    yield* Effect.all([deploy(program(inOrder(step("pay"), go, Effect.die("typo")))), suspend(), signal()])
    assert.deepStrictEqual([(yield* reaches("paused")).error, seen], ["typo", ["pay"]])
  }
)

test("a renamed sleep that has ended beside a step blocks its run", function*({ deploy, reaches, signal, suspend }) {
  const codeOf = (name: string) => program(ok(atOnce(Workflows.sleep(name, 2000), act("mail", 100)), go))
  yield* Effect.all([deploy(codeOf("trial")), suspend(), Effect.sleep(5000), deploy(codeOf("free month")), signal()])
  assert.include(String((yield* reaches("blocked")).error), `the recorded sleep "trial"`)
})

test(
  "a renamed sleep blocks its run also if the step beside it is the last record (programs, seed 111110)",
  function*(flows) {
    const codeOf = (name: string) => program(ok(atOnce(act("mail", 2500), Workflows.sleep(name, 2000)), act("ship")))
    yield* Effect.all([
      flows.deploy(codeOf("trial")),
      flows.start(),
      Effect.sleep(1000),
      flows.deploy(codeOf("free month"))
    ])
    assert.include(String((yield* flows.reaches("blocked")).error), `the recorded sleep "trial"`)
  }
)

test("the check finds an event that new code puts before a recorded one", function*(flows) {
  const { deploy, queues, run, suspend } = flows
  const Amount = Workflows.event("Amount", { success: Schema.Int, repeats: true })
  const emit = (amount: number) => Effect.orDie(Workflows.emit(Child, "other", Amount, amount))
  yield* Effect.andThen(deploy(program(inOrder(emit(5), go))), suspend())
  const check = (...amounts: Array<number>) =>
    run(checkStored(Layer.provide(program(inOrder(...amounts.map(emit), go)), queues)))
  assert.match(
    (yield* check(7, 5)).map(({ reason }) => reason).join(),
    /the send .*Amount/
  )
  assert.isEmpty(yield* check(7))
  assert.isNotEmpty(yield* check(5, 7))
})

test("the reason of a blocked run names the renamed step, and not a wait beside it", function*(flows) {
  yield* Effect.andThen(flows.deploy(program(atOnce(go, step("model")))), flows.suspend())
  yield* Effect.andThen(flows.deploy(program(atOnce(go, step("llm")))), flows.signal())
  assert.include((yield* flows.reaches("blocked")).error, `"model", and asks for the step "llm"`)
})

test("a renamed sleep blocks a run whose child has just begun", function*(flows) {
  const code = (name: string) => program(inOrder(Workflows.sleep(name, 2000), child), inOrder(note("begun"), go))
  yield* flows.deploy(code("trial"))
  yield* flows.start()
  while (flows.seen.length === 0) yield* Effect.sleep(5)
  yield* flows.deploy(code("free month"))
  assert.include(String((yield* flows.reaches("blocked")).error), `the recorded sleep "trial"`)
})

test("a step keeps its id in a stream if its former name is removed between two attempts", function*(flows) {
  const Tokens = DurableStream.make("Tokens", { value: Schema.String })
  const ask = (end: Effect.Effect<void>, formerly?: string) =>
    program(ok(Workflows.step("ask", Effect.andThen(DurableStream.append(Tokens, "a"), Effect.delay(end, 100)), {
      formerly,
      retry: { delay: 5000 }
    })))
  yield* Effect.all([flows.deploy(ask(Effect.die("away"), "query")), flows.start(), Effect.sleep(1000)])
  yield* Effect.andThen(flows.deploy(ask(Effect.void)), flows.outcome())
  const [first, second] = yield* flows.run(
    Stream.runCollect(DurableStream.read(Flow, "one", Tokens, { allAttempts: true }))
  )
  assert.strictEqual(first!.step, second!.step)
  assert.notStrictEqual(first!.attempt, second!.attempt)
})

test("a run that an added step has blocked goes on when the guard comes", function*(flows) {
  const { deploy, outcome, queues, reaches, revision, run, seen, signal, suspend } = flows
  const guarded = program(inOrder(step("pay"), Effect.when(step("tax"), Workflows.since("tax")), rest))
  yield* Effect.all([deploy(program(good)), suspend(), deploy(careless["an added step"][0]), signal()])
  yield* reaches("blocked")
  const before = yield* revision
  assert.isEmpty(yield* run(checkStored(Layer.provide(guarded, queues))))
  assert.strictEqual(yield* revision, before)
  yield* Effect.andThen(deploy(guarded), outcome())
  assert.deepStrictEqual(seen, ["pay", "pack", "ship"])
})

test("a guard that comes one release late keeps the runs of both paths", function*(flows) {
  const { deploy, outcome, seen, signal, suspend } = flows
  yield* Effect.andThen(deploy(program(ok(step("pay"), go))), suspend("old"))
  yield* Effect.andThen(deploy(program(ok(step("tax"), step("pay"), go))), suspend("new"))
  yield* deploy(program(ok(Effect.when(step("tax"), Workflows.since("tax")), step("pay"), go)))
  for (const id of ["old", "new"]) assert.strictEqual(yield* Effect.andThen(signal("go", id), outcome(id)), "ok")
  assert.deepStrictEqual(seen, ["pay", "tax", "pay"])
})

test("an added step blocks a run in the middle of its undoing", function*({ deploy, reaches, seen, signal, suspend }) {
  const paid = Workflow.withCompensation(act("pay"), () => Effect.asVoid(Effect.andThen(act("refund"), go)))
  yield* Effect.andThen(deploy(program(inOrder(paid, refusal(0)))), suspend())
  yield* Effect.all([deploy(program(inOrder(paid, step("tax"), refusal(0)))), signal(), reaches("blocked")])
  assert.deepStrictEqual(seen, ["pay", "refund"])
})
