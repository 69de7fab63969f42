import { Actor, Actors } from "@dkv/hosting"
import { world } from "@dkv/fixtures/Members"
import { expect, it } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { Rpc } from "effect/rpc"
import { DurableDeferred, Workflow } from "effect/workflow"
import * as Application from "./Application.ts"

const Counter = Actor.make("Counter", {
  state: Schema.Int,
  initial: 0,
  calls: [Rpc.make("Add", { payload: Schema.Int, success: Schema.Int, error: Schema.String })]
})
const Order = Workflow.make("Order", {
  payload: { id: Schema.String },
  success: Schema.String,
  idempotencyKey: ({ id }) => id
})
const Approved = DurableDeferred.make("Approved", { success: Schema.String })

const layer = Layer.mergeAll(
  Counter.toLayer((self) => ({
    Add: (by) => by === 0 ? Effect.fail("zero") : Effect.map(self.set(self.state + by), () => self.state)
  })),
  Order.toLayer(() => DurableDeferred.await(Approved)),
  Actors.expose([
    { actor: Counter, calls: ["Add"], state: true },
    { workflow: Order, events: [Approved], ifExists: ["rerun"] }
  ])
)

it.live("exposed actors and workflows are called, and each outcome has its exit code", () =>
  Effect.gen(function*() {
    const { client, dkvctl, exitCode, runner } = yield* Application.make
    yield* runner(layer)
    for (
      const [line, expected] of [
        ["actors call Counter a Add 2 --idempotency-key k", "2\n"],
        ["actors call Counter a Add 2 --idempotency-key k", "2\n"],
        ["actors send Counter a Add 100 --delay 1h", "OK\n"],
        ["actors send Counter a Add 3", "OK\n"],
        ["actors call Counter a Add -1", "4\n"],
        ["actors call Counter a Add 0", 1],
        ["actors call Counter a Add true", 2],
        ["actors call Counter a add 1", 3],
        ["actors changes Other a", 3],
        [`workflows start Order {"id":"o"}`, "o\n"],
        ["workflows result Order o --wait 0", 4],
        [`workflows signal Order o approved "ann"`, 2],
        ["workflows signal Order --all Approved 1", 2],
        [`workflows signal Order o Approved "ann"`, "OK\n"],
        [`workflows execute Order {"id":"o"}`, `"ann"\n`],
        [`workflows start Order {"id":"o"} --if-exists again`, 2],
        [`workflows start Order {"id":"o"} --if-exists replace`, 3],
        [`workflows start Order {"id":"o"} --event Approved --value "bob"`, 3],
        [`workflows start Order {"id":"o"} --if-exists rerun`, "o\n"],
        ["workflows result Order o --wait 0", 4]
      ] as const
    ) {
      const words = line.split(" ")
      expect(typeof expected === "number" ? yield* exitCode(...words) : (yield* dkvctl(...words)).text, line).toBe(
        expected
      )
    }
    expect((yield* dkvctl("actors", "schemas")).text).toContain(`event\tOrder\tApproved\t{"type":"string"}\n`)

    yield* dkvctl("workflows", "start", "Order", `{"id":"p"}`)
    yield* client.raiseAlarm({ kind: "NoSpace" })
    for (const action of ["kill", "interrupt"]) expect(yield* exitCode("workflows", action, "Order", "p")).toBe(1)
  }).pipe(Effect.scoped, Effect.provide(world)))
