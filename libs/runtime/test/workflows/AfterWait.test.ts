/** A run that wakes gets its messages at once, and is a suspect after a crash like any other. */
import { ClientError } from "@dkv/client"
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { DurableDeferred } from "effect/workflow"
import { Workflows } from "../../src/index.ts"
import * as Runners from "../Runners.ts"
import { millisOf } from "../Virtual.ts"
import { act, atOnce, event, Flow, go, inOrder, program, step, test } from "./Flows.ts"

test("a run whose code ends its process after a wait is paused", function*({ add, run, signal, suspend }) {
  let deaths = 0
  let setCut: (isCut: boolean) => Effect.Effect<void> = () => Effect.void
  // No commit leaves the process after this.
  const deadly = Effect.suspend(() => Effect.map(setCut(true), () => deaths++))
  const layer = program(inOrder(go, deadly, step("next")))
  const status = Effect.map(run(Workflows.show(Flow, "one")), ({ status }) => status)
  for (let runners = 1; runners <= 10 && (runners === 1 || (yield* status) !== "paused"); runners++) {
    const runner = yield* add(layer)
    setCut = runner.setCut
    yield* Effect.addFinalizer(() => runner.setCut(false))
    if (runners === 1) yield* Effect.andThen(suspend(), signal())
    yield* Runners.until(status, (status) => deaths >= runners || status === "paused")
  }
  assert.include((yield* run(Workflows.show(Flow, "one"))).error ?? `${deaths} deaths`, "seems to end the process")
}, 300_000)

test("a kill reaches the first step after a wait", function*({ deploy, reaches, repair, signal, suspend }) {
  yield* Effect.all([deploy(program(inOrder(go, act("long", 30_000)))), suspend(), signal(), Effect.sleep(500)])
  assert.isBelow(yield* millisOf(Effect.andThen(repair({ action: "kill" }), reaches("failed"))), 1000)
})

test("an event reaches a run beside its first step after a wait", function*({ deploy, seen, signal, suspend }) {
  const second = inOrder(DurableDeferred.await(event("second")), step("next"))
  yield* deploy(program(inOrder(go, atOnce(step("long", 5000), second))))
  yield* Effect.all([suspend(), signal(), Effect.sleep(500), signal("second"), Effect.sleep(500)])
  assert.deepStrictEqual(seen, ["next"])
})

test("a run does not load its journal without a pause once its client has closed", function*(flows) {
  const closed = Effect.fail(new ClientError({ reason: "Unavailable", detail: "Closed", message: "it is closed" }))
  let reads = -Infinity
  const around: Runners.Faulty["around"] = (commit) =>
    Effect.suspend(() => ++reads > 0 && reads < 1000 ? closed : commit)
  yield* Effect.all([flows.deploy(program(go), { workflowCacheBytes: 0 }, { around }), flows.suspend()])
  reads = 0
  yield* Effect.andThen(flows.signal(), Effect.sleep(1000))
  assert.isAbove(reads, 0)
  assert.isBelow(reads, 20)
  reads = -Infinity
})
