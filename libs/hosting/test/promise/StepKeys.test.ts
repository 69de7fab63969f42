/** How long the idempotency key of a step holds. */
import { Effect, Schema } from "effect"
import { Workflow } from "effect/workflow"
import { expect, it } from "vitest"
import { Workflows } from "../../src/index.ts"
import { actor } from "../../src/promise.ts"
import { flowOf, open } from "./Programs.ts"

it("a key that a step gives to app.call and app.send stays while the run is paused", async () => {
  const Wallet = actor("Wallet", { initial: 0, calls: { add: (self) => ++self.state } })
  let isDown = true
  const Flow = flowOf((run): Promise<void> =>
    run.step("pay", async ({ key: idempotencyKey }) => {
      await app.call(Wallet, "call").add(undefined, { idempotencyKey })
      await app.send(Wallet, "send").add(undefined, { idempotencyKey })
      if (isDown) throw new Error("no mail")
    }, { retry: { attempts: 1 } })
  )
  const app = await open({ actors: [Wallet], workflows: [Flow] })
  await app.start(Flow, { id: "a" })
  await app.skip("10 days")
  isDown = false
  await app.workflows.repair(Flow, "a", { action: "resume" })
  await app.execute(Flow, { id: "a" })
  await app.skip("1 minute")
  expect([await app.state(Wallet, "call"), await app.state(Wallet, "send")]).toEqual([1, 1])
})

it("a step that SuspendOnFailure cuts off has the same key after resume", async () => {
  const Flow = Workflow.make("Flow", {
    payload: { id: Schema.String },
    error: Schema.String,
    idempotencyKey: ({ id }) => id
  })
    .annotate(Workflow.SuspendOnFailure, true)
  const keys: Array<string> = []
  const isFirst = (): boolean => keys.length < 2
  const layer = Flow.toLayer(() =>
    Effect.all([
      Workflows.step("charge", ({ key }) => (keys.push(key), isFirst() ? Effect.never : Effect.void)),
      Workflows.step("reserve", Effect.suspend(() => isFirst() ? Effect.fail("sold out") : Effect.void), {
        error: Schema.String
      })
    ], { concurrency: 2, discard: true })
  )
  const app = await open({ workflows: [{ effect: Flow, layer, events: [] }] })
  await app.start(Flow, { id: "a" })
  await app.skip("1 minute")
  await app.workflows.repair(Flow, "a", { action: "resume" })
  await app.execute(Flow, { id: "a" })
  expect(keys).toEqual([keys[0], keys[0]])
})
