/** The whole application: two actors for each team, and a workflow for each claim. */
import { actor, event, workflow } from "dkv/actors/promise"
import { z } from "zod"
import { bank } from "./bank.ts"

const Claim = z.object({
  id: z.string().min(1).max(64),
  team: z.string().min(1).max(64),
  title: z.string().trim().min(1).max(80),
  cents: z.int().positive()
})

type Status = "waiting" | "paying" | "paid" | "rejected"
type Row = z.infer<typeof Claim> & { status: Status; note: string }

const fullBudget = { limit: 5000_00, left: 5000_00 }

/** An actor handles one call at a time, so two claims cannot spend the same money. */
export const Budget = actor("Budget", {
  initial: fullBudget,
  calls: {
    async reserve(self, cents: number) {
      if (cents > self.state.left) return false
      self.state.left -= cents
      await self.send(Board, self.id).showBudget(self.state) // in one commit with the new state
      return true
    },
    async release(self, cents: number) {
      self.state.left += cents
      await self.send(Board, self.id).showBudget(self.state)
    }
  }
})

/** What the page shows: the budget, the last 50 claims, and older ones that are still open. */
export const Board = actor("Board", {
  initial: { budget: fullBudget, claims: [] as Array<Row> },
  calls: {
    async showBudget(self, budget: typeof fullBudget) {
      self.state.budget = budget
    },
    async show(self, row: Row) {
      const { claims } = self.state
      const at = claims.findIndex(({ id }) => id === row.id)
      self.state.claims = (at < 0 ? [row, ...claims] : claims.with(at, row))
        .filter(({ status }, index) => index < 50 || status === "waiting" || status === "paying")
    }
  }
})

export const Decision = event("Decision", z.object({ approved: z.boolean() }))

/** dkv stores the result of each `await`. After a crash, the function goes on where it was. */
export const Expense = workflow("Expense", {
  payload: Claim,
  key: ({ id }) => id, // a claim that arrives twice is one run
  events: [Decision],
  async run(run, claim) {
    const budget = run.call(Budget, claim.team)
    const show = async (status: Status, note: string) => {
      await run.call(Board, claim.team).show({ ...claim, status, note })
      return status
    }

    if (!await budget.reserve(claim.cents)) return show("rejected", "The budget has too little left")
    // This runs if the workflow fails, or if an operator interrupts it.
    run.undo(async () => {
      await budget.release(claim.cents)
      await show("rejected", "The claim was cancelled")
    })

    if (claim.cents > 100_00) {
      await show("waiting", "Needs an approval within 3 days")
      const decision = await run.wait(Decision, { timeout: "3 days" })
      if (!decision?.approved) {
        await show("rejected", decision ? "The manager said no" : "No decision within 3 days")
        await budget.release(claim.cents)
        return "rejected"
      }
    }

    await show("paying", "Calling the bank until it answers")
    // A step that throws is tried again, with the same key.
    const { attempt, receipt } = await run.step("pay", async ({ attempt, key, signal }) => {
      return { attempt, receipt: await bank.pay(claim.cents, key, signal) }
    }, { undo: ({ receipt }) => bank.cancel(receipt) })
    return show("paid", `Receipt ${receipt}, at attempt ${attempt}`)
  }
})

export const program = {
  actors: [Budget, Board],
  workflows: [Expense],
  // Over HTTP, the board can only be read.
  expose: [Expense, { actor: Board, calls: [] }]
}
