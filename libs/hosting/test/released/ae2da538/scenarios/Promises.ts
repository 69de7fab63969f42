/** Bodies that await promises outside of their steps. Deploy 3 has removed those waits, as the changelog asks. */
import { Failure } from "@dkv/hosting/promise"
import { setTimeout as sleep } from "node:timers/promises"
import { Ledger } from "../../b9ff28db/Actors.ts"
import type { Deploy } from "../../serve/Scenario.ts"
import { go, type Scenario, type Scenarios, startAndWait } from "../Scenario.ts"

/** It is short in deploy 2 if it `isFirst`. */
const audit = (deploy: Deploy, isFirst: boolean): Promise<void> =>
  deploy === 3 ? Promise.resolve() : sleep(isFirst === (deploy === 2) ? 1 : 100)

/** Deploy 2 adds the undo of `a` last, and has begun it. */
const refundsBoth = (pause: (deploy: Deploy, item: string) => unknown): Scenario => ({
  async body({ deploy, run, step, wait }) {
    await Promise.all(["a", "b"].map(async (item) => {
      await step(`pay ${item}`)
      await pause(deploy, item)
      run.undo(async () => {
        await run.call(Ledger, run.key).note(`refund ${item}`)
        await wait("go")
        await step(`mail ${item}`)
      })
    }))
    throw new Failure("refused")
  },
  script: { 2: startAndWait, 3: [go] },
  stored: ["suspended", "pay a, pay b"],
  work: "mail a, mail b",
  outcome: "failed: Failure: refused"
})

export const promises: Scenarios = {
  "calls behind promises": {
    async body({ deploy, run, wait }) {
      // Both calls of deploy 2 have begun before the first one has ended.
      const shared = audit(deploy, true)
      const counts = await Promise.all(["first", "second"].map(async (line) => {
        await (deploy === 2 ? shared : audit(deploy, line === "first"))
        return run.call(Ledger, run.key).note(line)
      }))
      return `${counts} ${await wait("go")}`
    },
    script: { 2: startAndWait, 3: [go] },
    stored: ["suspended", ""],
    work: "",
    outcome: `completed: "1,2 yes"`
  },
  "an undo behind a promise": {
    async body({ deploy, run, step, wait }) {
      const pay = async (): Promise<void> => {
        await step("pay")
        await audit(deploy, true)
        run.undo(() => step("refund"))
      }
      await Promise.all([pay(), wait("go").then(() => Promise.reject(new Failure("cancelled")))])
    },
    script: { 2: startAndWait, 3: [go] },
    stored: ["suspended", "pay"],
    work: "refund",
    outcome: "failed: Failure: cancelled"
  },
  "half an undoing behind promises": refundsBoth((deploy, item) => audit(deploy, item === "b")),
  "half an undoing behind promises that new code lacks": refundsBoth((deploy, item) =>
    deploy === 2 && audit(deploy, item === "b")
  ),
  "a step behind a promise, beside a failure": {
    async body({ deploy, step, wait }) {
      const pay = audit(deploy, true).then(() => step("pay", { undo: true, also: () => sleep(300) }))
      const ship = step("ship", { also: () => sleep(100) })
      await Promise.all([pay, ship, wait("go").then(() => Promise.reject(new Failure("cancelled")))])
    },
    script: { 2: startAndWait, 3: [go] },
    stored: ["suspended", "ship, pay"],
    work: "undo pay@2",
    outcome: "failed: Failure: cancelled"
  }
}
