/** A guarded step shares its name with a later one. */
import { expect, it, onTestFinished, vi } from "vitest"
import { actor, type WorkflowRun } from "../../src/promise.ts"
import { flowOf, Go, open } from "./Programs.ts"

const Account = actor("Account", {
  initial: [] as Array<string>,
  calls: { debit: (self, item: string) => void self.state.push(item) }
})

type Debit = (run: WorkflowRun, item: string) => Promise<unknown>
type Fee = "none" | "guarded" | "always"

const debits: Record<string, Debit> = {
  call: (run, item) => run.call(Account, "a").debit(item),
  message: (run, item) => run.send(Account, "a").debit(item),
  step: (run, item) => run.step("debit", () => run.call(Account, "a").debit(item))
}

const middles: Record<string, readonly [(run: WorkflowRun, debit: Debit) => Promise<unknown>, string]> = {
  "an event": [(run) => run.wait(Go), "fee,price"],
  "a sleep": [(run) => run.sleep("grace", "90 minutes"), "fee,price"],
  "another step": [async (run) => (await run.step("pack", () => {}), run.wait(Go)), "fee,price"],
  "one of the same name": [async (run, debit) => (await debit(run, "deposit"), run.wait(Go)), "fee,deposit,price"]
}

const cases = Object.entries(debits).flatMap(([kind, debit]) =>
  Object.entries(middles).map(([next, [middle, all]]) => ({ kind, debit, next, middle, all }))
)

it.each(cases)("a rollback blocks a run with a guarded $kind before $next", async ({ all, debit, middle }) => {
  const spy = vi.spyOn(console, "log").mockImplementation(() => {})
  onTestFinished(() => spy.mockRestore())
  const release = (fee: Fee) => ({
    actors: [Account],
    workflows: [flowOf(async (run) => {
      if (fee === "always" || (fee === "guarded" && await run.since("fee"))) await debit(run, "fee")
      await middle(run, debit)
      await debit(run, "price")
    })]
  })
  const Flow = release("none").workflows[0]!
  const app = await open(release("guarded"))
  await app.start(Flow, { id: "a" })
  await app.skip("1 hour")
  await app.deploy(release("none"))
  await app.emit(Flow, "a", Go)
  await app.skip("1 hour")
  expect(await app.workflows.show(Flow, "a")).toMatchObject({
    status: "blocked",
    error: expect.stringMatching(/debit/)
  })
  // Code that has dropped the guard fits.
  await app.deploy(release("always"))
  await app.skip("1 hour")
  expect((await app.workflows.show(Flow, "a")).status).toBe("completed")
  expect(String(await app.state(Account, "a"))).toBe(all)
})
