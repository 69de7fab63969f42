/** A run that fails refunds each payment, whichever branch has made it. */
import { Effect, Schema } from "effect"
import { Workflow } from "effect/workflow"
import { expect, it } from "vitest"
import { Workflows } from "../../src/index.ts"
import { Failure, type Run } from "../../src/promise.ts"
import { flowOf, open } from "./Programs.ts"

const refuse = (): never => {
  throw new Failure("no")
}

it.each<[string, (run: Run, payments: Array<Promise<void>>) => Promise<unknown>, string | undefined]>([
  ["fails after a race", (_, payments) => Promise.race(payments).then(refuse), "a"],
  ["fails in a race", (run, payments) => Promise.race([...payments, run.step("check", refuse)]), undefined],
  ["times out", (run, payments) => Promise.race([...payments, run.sleep("limit", 0).then(refuse)]), undefined]
])("a run that %s refunds both payments", async (_, code, winner) => {
  const refunded: Array<string> = []
  const bothBegun = Promise.withResolvers<void>()
  const failed = Promise.withResolvers<void>()
  const pay = async (run: Run, bank: string): Promise<void> => {
    await run.step("pay", () => {
      if (bank === "b") bothBegun.resolve()
      return bank === winner ? bothBegun.promise : failed.promise
    })
    run.undo(async () => {
      await run.sleep("replay", "1 day")
      await run.step("refund", () => refunded.push(bank))
    })
  }
  const Flow = flowOf((run) => code(run, [pay(run, "a"), pay(run, "b")]).finally(failed.resolve))
  const app = await open({ workflows: [Flow] })
  await expect(app.execute(Flow, { id: "a" })).rejects.toEqual(new Failure("no"))
  expect(refunded.sort()).toEqual(["a", "b"])
})

it("a body with Effect that fails after a race refunds the winner", async () => {
  let refunds = 0
  const Flow = Workflow.make("Flow", { payload: {}, error: Schema.String, idempotencyKey: () => "a" })
  const pay = Workflow.withCompensation(
    Workflows.step("pay", Effect.void),
    () => Workflows.step("refund", Effect.sync(() => void refunds++))
  )
  const slow = Workflows.step("slow", Effect.sleep("1 second"))
  const app = await open({ layer: Flow.toLayer(() => Effect.andThen(Effect.race(slow, pay), Effect.fail("no"))) })
  await expect(app.execute(Flow, {})).rejects.toBe("no")
  expect(refunds).toBe(1)
})

it("an interrupt during a race refunds both payments", async () => {
  let balance = 0
  const interrupted = Promise.withResolvers<void>()
  const Flow = flowOf(async (run) => {
    await Promise.race([1, 2].map(async (amount) => {
      await run.step("pay", () => (balance -= amount, interrupted.promise))
      run.undo(() => run.step("refund", () => balance += amount))
    }))
    refuse()
  })
  const app = await open({ workflows: [Flow], patience: 50 })
  await app.start(Flow, { id: "a" })
  await app.skip(0)
  await app.workflows.repair(Flow, "a", { action: "interrupt" })
  await app.skip(0)
  expect(balance).toBe(-3)
  interrupted.resolve()
  await app.skip("1 minute")
  expect(balance).toBe(0)
})

it("a refund that is refused cuts off neither the one beside it nor the next", async () => {
  const refunded: Array<string> = []
  const Flow = flowOf(async (run) => {
    const refund = (bank: string) =>
      run.step("refund", ({ attempt }) => attempt < 3 ? Promise.reject(new Error("busy")) : refunded.push(bank))
    await run.step("pay", () => {})
    run.undo(() => refund("a"))
    run.undo(() => Promise.all([run.step("refund", refuse), refund("b")]))
    throw new Failure("sold out")
  })
  const app = await open({ workflows: [Flow] })
  await expect(app.execute(Flow, { id: "a" })).rejects.toThrow("is paused: a compensation has failed")
  expect(refunded).toEqual(["b"])
  await app.workflows.repair(Flow, "a", { action: "resume" })
  await expect(app.execute(Flow, { id: "a" })).rejects.toThrow("sold out")
  expect(refunded).toEqual(["b", "a"])
})
