/** A run that may succeed by mistake pauses at its end. A resume completes it, and an interrupt undoes it. */
import { expect, it } from "vitest"
import { Failure, type WorkflowRun } from "../../src/promise.ts"
import { flowOf, Go, open } from "./Programs.ts"

type Order = (run: WorkflowRun, charge: () => Promise<unknown>, mail: () => Promise<unknown>) => Promise<unknown>

const after = (millis: number) => new Promise((next) => setTimeout(next, millis))

const ordering = async (order: Order, chargeMillis = 30) => {
  const done: Array<string> = []
  const Flow = flowOf((run) =>
    order(
      run,
      () =>
        run.step("charge", () => after(chargeMillis).then(() => done.push("charge")), {
          undo: () => done.push("refund")
        }),
      () => run.step("mail", () => after(30 - chargeMillis).then(() => Promise.reject(new Failure("no address"))))
    )
  )
  const app = await open({ workflows: [Flow], strict: order === forgottenAwait, workflowCacheBytes: 0 })
  const end = () => app.execute(Flow, { id: "a" }).then(() => "completed", String)
  const repair = async (action: "interrupt" | "resume") => {
    await app.workflows.repair(Flow, "a", { action })
    await app.skip("1 minute")
    return (await app.workflows.show(Flow, "a")).status
  }
  return { done, end, repair }
}

const caughtAll: Order = async (run, charge, mail) => {
  await Promise.all([charge(), mail()]).catch(() => {})
  await run.sleep("pack", "1 hour")
}

const caughtWrapped: Order = (_, ...steps) => Promise.all(steps.map(async (step) => step())).catch(() => {})

const caughtSecond: Order = (run, charge, mail) =>
  Promise.all([(async () => (await run.step("check", () => {}), await charge()))(), mail()]).catch(() => {})

const caughtLater: Order = (_, ...steps) =>
  Promise.all(steps.map((step) => Promise.resolve().then(step))).catch(() => {})

const caughtNested: Order = (run, charge, mail) =>
  Promise.all([(async () => await Promise.all([charge(), run.step("slow", () => after(10))]))(), mail()])
    .catch(() => {})

const caughtThen: Order = (_, charge, mail) => Promise.all([charge().then(String), mail()]).catch(() => {})

const afterRace: Order = async (run, charge, mail) => {
  await Promise.race([run.step("pay", () => {}), (async () => await run.sleep("limit", "1 day"))()])
  await forgottenAwait(run, charge, mail)
}

const forgottenAwait: Order = async (run, charge) => {
  if (run.wait(Go) !== undefined) await charge()
}

it.each<[string, Order, number, RegExp]>([
  ["a caught Promise.all with a later step", caughtAll, 30, /is paused: .*"charge".*allSettled/],
  ["a caught Promise.all with an earlier step", caughtAll, 0, /is paused: .*"charge".*allSettled/],
  ["one of async functions with a later step", caughtWrapped, 30, /is paused: .*"charge".*allSettled/],
  ["one of async functions with an earlier step", caughtWrapped, 0, /is paused: .*"charge".*allSettled/],
  ["one with the second step of an async function", caughtSecond, 0, /is paused: .*"charge".*allSettled/],
  ["one whose functions begin later", caughtLater, 0, /is paused: .*"charge".*allSettled/],
  ["one with another within it", caughtNested, 0, /is paused: .*"charge".*allSettled/],
  ["one with a callback", caughtThen, 30, /is paused: .*"charge".*allSettled/],
  ["a wait without await after a race", afterRace, 0, /is paused: .*never used the wait for "Go"/],
  ["a wait without await", forgottenAwait, 0, /is paused: .*Doubts.test.ts:\d+: .*never used the wait for "Go"/]
])("%s pauses its run until an operator chooses", async (_, order, chargeMillis, reason) => {
  const resumed = await ordering(order, chargeMillis)
  expect(await resumed.end()).toMatch(reason)
  expect([await resumed.repair("resume"), resumed.done]).toEqual(["completed", ["charge"]])
  const interrupted = await ordering(order, chargeMillis)
  await interrupted.end()
  expect([await interrupted.repair("interrupt"), interrupted.done]).toEqual(["failed", ["charge", "refund"]])
})

it.each<[string, Order, Array<string>]>([
  ["uses allSettled", (_, charge, mail) => Promise.allSettled([charge(), mail()]), ["charge"]],
  ["catches the one step", (_, charge, mail) => Promise.all([charge(), mail().catch(() => {})]), ["charge"]],
  ["awaits the step again", async (_, charge, mail) => {
    const charged = charge()
    await Promise.all([charged, mail()]).catch(() => charged)
  }, ["charge"]],
  ["awaits it only after such a failure", async (_, charge, mail) => {
    const charged = charge()
    await Promise.all([mail].map(async (step) => await step())).catch(() => {})
    await charged
  }, ["charge"]],
  ["has it before such a failure, or after it", async (_, charge, mail) => {
    await charge()
    await Promise.all([mail].map(async (step) => await step())).catch(() => {})
    await charge()
  }, ["charge", "charge"]],
  ["catches such a failure in another branch", (run, charge, mail) =>
    Promise.all([
      (async () => await charge())(),
      run.step("check", () => {}).then(() => Promise.all([mail].map(async (step) => await step())).catch(() => {}))
    ]), ["charge"]],
  ["catches it in a branch that begins in the same turn", (_, charge, mail) =>
    Promise.all([
      (async () => await charge())(),
      Promise.all([mail].map(async (step) => await step())).catch(() => {})
    ]), ["charge"]],
  ["awaits the async function again", async (_, charge, mail) => {
    const charged = (async () => await charge())()
    await Promise.all([charged, mail()]).catch(() => {})
    await charged
  }, ["charge"]],
  ["lets the step lose a race", (_, charge, mail) => Promise.race([charge(), mail().catch(() => {})]), [
    "charge",
    "refund"
  ]],
  [
    "lets its Promise.all lose a race",
    (run, charge) => Promise.race([Promise.all([charge(), run.wait(Go)]), run.sleep("deadline", "1 day")]),
    ["charge", "refund"]
  ],
  ["gives a deadline to a race", (run, charge) => {
    const deadline = run.sleep("deadline", "1 day")
    return Promise.race([charge(), deadline])
  }, ["charge"]],
  ["cuts off a loser before its await", async (run, charge) => {
    const loser = async () => {
      const approval = run.wait(Go)
      await run.sleep("think", "1 day")
      await approval
    }
    await Promise.race([loser(), charge()])
  }, ["charge"]]
])("a body that %s completes", async (_, order, expected) => {
  const { done, end } = await ordering(order)
  expect([await end(), done]).toEqual(["completed", expected])
})
