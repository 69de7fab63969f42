/** Deploys that change the order or the payloads of the calls for one target. */
import { describe, expect, it, vi } from "vitest"
import { z } from "zod"
import { actor, event, stream, type WorkflowRun } from "../../src/promise.ts"
import { flowOf, Go, open } from "./Programs.ts"

const Booking = z.object({ amount: z.number(), ref: z.number().default(Math.random) })
const Bill = z.object({ sum: z.object({ net: z.number() }), tip: z.number().default(0) })
  .transform(({ sum, tip }) => ({ sum: { net: sum.net + tip } }))
const Mail = z.object({ amount: z.number(), to: z.string().toLowerCase() })
const Ledger = actor("Ledger", {
  initial: [] as Array<number>,
  payloads: { bill: Bill, book: Booking, mail: Mail, tip: z.number().default(1) },
  calls: {
    add: (self, amount: number) => self.state.push(amount),
    bill: (self, { sum }) => self.state.push(sum.net),
    book: (self, { amount }) => self.state.push(amount),
    mail: (self, { amount }) => self.state.push(amount),
    tip: (self, amount) => self.state.push(amount)
  }
})
const Amounts = stream<number>("Amounts")
const Amount = event<number>("Amount", { repeats: true })

type Code = (run: WorkflowRun) => Promise<unknown>

const send = (run: WorkflowRun, amount: number) => run.send(Ledger, "a").add(amount)
const call = (run: WorkflowRun, amount: number) => run.call(Ledger, "a").add(amount)

const inTurn = (way: typeof send | typeof call, ...amounts: Array<number>): Code => async (run) => {
  for (const amount of amounts) await way(run, amount)
}

/** A run waits after `first`, and is then replayed with `next`. */
const deployed = async (first: Code, next: Code) => {
  using _ = vi.spyOn(console, "log").mockImplementation(() => {})
  const programOf = (code: Code) => ({
    actors: [Ledger],
    workflows: [flowOf(async (run) => (await code(run), await run.wait(Go)))]
  })
  const Flow = programOf(first).workflows[0]!
  const app = await open(programOf(first))
  await app.start(Flow, { id: "a" })
  await app.skip("1 hour")
  await app.deploy(programOf(next))
  await app.emit(Flow, "a", Go)
  await app.skip("1 hour")
  return { amounts: await app.state(Ledger, "a"), status: (await app.workflows.show(Flow, "a")).status }
}

const emit = (run: WorkflowRun, amount: number) => run.emit(flowOf(async () => {}), "other", Amount, amount)
const append = (run: WorkflowRun, amount: number) => run.append(Amounts, amount)

const shifts = {
  "adds one before": [[5], [7, 5]],
  "adds one before equal ones": [[5, 5], [7, 5, 5]],
  "adds one behind": [[5], [5, 7]],
  "swaps two": [[5, 7], [7, 5]],
  "changes the first of two": [[5, 7], [6, 7]],
  "changes the last of two": [[5, 7], [5, 8]],
  "removes one": [[5, 7], [7]]
} as const
describe.each(Object.entries({ send, call, append, emit }))("with %s", (name, way) => {
  const sent = (amounts: ReadonlyArray<number>) => name === "send" || name === "call" ? amounts : []

  it.each(Object.entries(shifts))("a deploy that %s blocks the run, and sends nothing", async (_, [first, next]) => {
    expect(await deployed(inTurn(way, ...first), inTurn(way, ...next))).toEqual({
      amounts: sent(first),
      status: "blocked"
    })
  })

  it("a deploy may change the payload of the only one", async () => {
    expect(await deployed(inTurn(way, 5), inTurn(way, 4))).toEqual({ amounts: sent([5]), status: "completed" })
  })
})

it("a step that replaces a call blocks the run before it works", async () => {
  const isFree = vi.fn(() => true)
  const next: Code = async (run) => (await run.step("is free", isFree) || await call(run, 5), call(run, 9))
  expect(await deployed(inTurn(call, 5), next)).toEqual({ amounts: [5], status: "blocked" })
  expect(isFree).not.toHaveBeenCalled()
})

it("parallel calls that new code makes in another order block the run", async () => {
  const fanOut = (...amounts: Array<number>): Code => (run) => Promise.all(amounts.map((amount) => call(run, amount)))
  expect(await deployed(fanOut(1, 2, 3), fanOut(3, 2, 1))).toEqual({ amounts: [1, 2, 3], status: "blocked" })
})

type Book = (run: WorkflowRun, amount: number, isNew: boolean) => Promise<unknown>
it.each<[string, Book]>([
  ["folds a field into another", (run, tip) => run.call(Ledger, "a").bill({ sum: { net: 0 }, tip })],
  ["has a random default", (run, amount) => run.call(Ledger, "a").book({ amount })],
  ["has a random default in a message", (run, amount) => run.send(Ledger, "a").book({ amount })],
  ["has a random default in a stream", (run, amount) => run.append(stream("Bookings", Booking), { amount })],
  [
    "has a random default in an event",
    (run, amount) => run.emit(flowOf(async () => {}), `${amount}`, event("Booking", Booking), { amount })
  ],
  ["replaces a missing payload", (run, amount) => run.call(Ledger, "a").tip(amount === 1 ? undefined : amount)],
  [
    "gets the fields in another order",
    (run, amount, isNew) => run.call(Ledger, "a").mail(isNew ? { to: "a", amount } : { amount, to: "a" })
  ]
])("a replay has the same payloads if their schema %s", async (_, book) => {
  const code = (isNew: boolean): Code => (run) => Promise.all([1, 2].map((amount) => book(run, amount, isNew)))
  expect((await deployed(code(false), code(true))).status).toBe("completed")
})
