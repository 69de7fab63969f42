/** The whole application: an actor for each team, and a workflow for each claim. */
import { actor, event, workflow } from "dkv/actors/promise"
import { z } from "zod"
import { bank } from "./bank.ts"

export const Claim = z.object({
  id: z.string().min(1).max(64),
  team: z.string().min(1).max(64),
  title: z.string().trim().min(1).max(80),
  cents: z.int().positive()
})

type Stage = "waiting" | "paying" | "paid" | "rejected"

/** An actor handles one call at a time, so two claims cannot spend the same money. */
export const Budget = actor("Budget", {
  initial: { limit: 5000_00, left: 5000_00, claims: 0 },
  calls: {
    async reserve(self, cents: number) {
      self.state.claims++
      if (cents > self.state.left) return false
      self.state.left -= cents
      return true
    },
    async release(self, cents: number) {
      self.state.left += cents
    }
  }
})

export const Decision = event("Decision", z.object({ approved: z.boolean() }))

/** dkv stores the result of each `await`. After a crash, the function goes on where it was. */
export const Expense = workflow("Expense", {
  payload: Claim,
  key: ({ id }) => id, // a claim that arrives twice is one run
  labels: ({ team }) => ({ team, stage: "checking" }), // the page finds and follows runs by their labels
  async run(run, claim) {
    const budget = run.call(Budget, claim.team)
    const show = (stage: Stage, note: string) => {
      run.label({ stage, note })
      return stage
    }

    if (!await budget.reserve(claim.cents)) return show("rejected", "The budget has too little left")
    // This runs if the workflow fails, or if an operator interrupts it.
    run.undo(async () => {
      await budget.release(claim.cents)
      show("rejected", "The claim was cancelled")
    })

    if (claim.cents > 100_00) {
      show("waiting", "Needs an approval within 3 days")
      const decision = await run.wait(Decision, { timeout: "3 days" })
      if (!decision?.approved) {
        show("rejected", decision ? "The manager said no" : "No decision within 3 days")
        await budget.release(claim.cents)
        return "rejected"
      }
    }

    show("paying", "Calling the bank until it answers")
    // A step that throws is tried again, with the same key.
    const { attempt, receipt } = await run.step("pay", async ({ attempt, key, signal }) => {
      return { attempt, receipt: await bank.pay(claim.cents, key, signal) }
    }, { undo: ({ receipt }) => bank.cancel(receipt) })
    return show("paid", `Receipt ${receipt}, at attempt ${attempt}`)
  }
})

export const program = {
  actors: [Budget],
  workflows: [Expense],
  expose: [{ workflow: Expense, events: [Decision] }]
}
