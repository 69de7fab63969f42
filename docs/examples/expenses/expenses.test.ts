/** Each test has its own application in memory, with a clock that it moves. */
import { serveTest } from "dkv/actors/testing"
import assert from "node:assert/strict"
import { test, type TestContext } from "node:test"
import { bank } from "./bank.ts"
import { followBoard } from "./board.ts"
import { Budget, Decision, Expense, program } from "./expenses.ts"

const ticket = { id: "1", team: "design", title: "Conference ticket", cents: 450_00 }

async function setUp(t: TestContext) {
  const pay = t.mock.method(bank, "pay", async () => "R1").mock
  const app = await serveTest({ ...program })
  t.after(() => app.close())
  const left = async () => (await app.state(Budget, "design")).left
  const stages = async () =>
    (await app.workflows.list({ labels: { team: "design" } })).items.map(({ labels }) => labels?.stage)
  return { app, left, pay, stages }
}

test("a large claim is paid only after its approval", async (t) => {
  const { app, left, pay } = await setUp(t)
  await app.start(Expense, ticket)
  await app.skip("2 days")
  assert.equal(pay.callCount(), 0)

  await app.emit(Expense, ticket.id, Decision, { approved: true })
  assert.equal(await app.execute(Expense, ticket), "paid")
  assert.equal(await left(), 4550_00)
})

test("without a decision, the money returns after three days", async (t) => {
  const { app, left, stages } = await setUp(t)
  await app.start(Expense, ticket)
  await app.skip("71 hours")
  assert.deepEqual(await stages(), ["waiting"])

  await app.skip("2 hours")
  assert.deepEqual(await stages(), ["rejected"])
  assert.equal(await left(), 5000_00)
})

test("a bank that is down gets the same key until it answers", async (t) => {
  const { app, pay, stages } = await setUp(t)
  pay.mockImplementation(() => Promise.reject(new Error("the bank is down")))
  await app.start(Expense, { ...ticket, cents: 20_00 })
  await app.skip("10 minutes")
  assert.deepEqual(await stages(), ["paying"])

  pay.mockImplementation(async () => "R1")
  await app.skip("2 minutes")
  assert.deepEqual(await stages(), ["paid"])
  assert.equal(new Set(pay.calls.map((call) => call.arguments[1])).size, 1)
})

test("two claims cannot spend the same money", async (t) => {
  const { app, stages } = await setUp(t)
  await Promise.all(["1", "2"].map((id) => app.start(Expense, { ...ticket, id, cents: 3000_00 })))
  await app.skip("1 minute")
  assert.deepEqual((await stages()).sort(), ["rejected", "waiting"])
})

test("an open page gets a new claim, and its cancellation", async (t) => {
  const { app, left } = await setUp(t)
  const events = followBoard(app, "design").body!.pipeThrough(new TextDecoderStream()).getReader()
  const receive = async (text: string) => {
    while (!(await events.read()).value!.includes(text));
  }
  await receive("budget")
  await app.start(Expense, ticket)
  await receive("Needs an approval")
  await app.workflows.repair(Expense, ticket.id, { action: "interrupt" })
  await receive("The claim was cancelled")
  await events.cancel()
  assert.equal(await left(), 5000_00)
})

test("a browser cannot raise the budget", async (t) => {
  const { app } = await setUp(t)
  const post = (path: string, body: unknown) =>
    app.fetch(new Request(`http://localhost/${path}`, { method: "POST", body: JSON.stringify(body) }), {
      authorize: "public"
    })
  assert.equal((await post("start/Expense", { ...ticket, cents: -1 })).status, 400)
  assert.equal((await post("call/Budget/design/release", 1)).status, 404)
})
