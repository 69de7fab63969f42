/** An application with its own member, and with bugs: in a step, in a body, in a handler, and in an earlier round. */
// @effect-diagnostics asyncFunction:off
import { actor, type Application, event, schedule, type Scheduled, serve, workflow } from "@dkv/hosting/promise"
import { setTimeout } from "node:timers/promises"
import { Approved, Box, Pallet, Patrol, Permit, Sale, Shelf } from "./Warehouse.ts"

interface Invoice {
  readonly lines?: ReadonlyArray<number>
}

const addUpTheInvoice = (invoice: Invoice): number => invoice.lines!.length

/** Three attempts list its run as failing. A further one would change the status while a test acts on that list. */
const chargeTheCard = ({ attempt }: { readonly attempt: number }): never => {
  const error = new Error("the bank says <b>no</b>", { cause: new RangeError("wrong password") })
  throw Object.assign(error, attempt >= 3 && { retryAfter: "1 hour" })
}

const key = ({ id }: { readonly id: string }): string => id

export const Bill = workflow("Bill", {
  key,
  async run(run, { id }) {
    const invoice = await run.step("load", (): Invoice => id === "empty/1" ? {} : { lines: [12, 30] })
    const total = addUpTheInvoice(invoice)
    if (id === "declined") await run.step("charge", chargeTheCard, { retry: { delay: 100, maxDelay: "1 hour" } })
    await run.sleep("a month", "30 days")
    return total
  }
})

const Question = event<string>("Question", { repeats: true })

const Chat = workflow("Chat", {
  key,
  async run(run, payload): Promise<never> {
    const question = await run.wait(Question)
    await run.step(
      "answer",
      ({ attempt }) => attempt === 1 && question === "Tea?" ? addUpTheInvoice({}) : `${question} Yes.`
    )
    return await run.continueWith(payload)
  }
})

export const Export = workflow("Export", { key, run: (run) => run.step("render", () => "x".repeat(2_000_000)) })

const Ledger = actor("Ledger", {
  initial: 0,
  attempts: 1,
  deadLetters: true,
  calls: { book: (self, invoice: Invoice) => self.state += addUpTheInvoice(invoice) }
})

const Closing = workflow("Closing", { key: ({ key }: Scheduled) => key, run: (run) => run.sleep("audit", "1 day") })

/** The member and the runner need a port each. */
export const open = (dataDirectory: string, [port, runnerPort]: ReadonlyArray<number>): Promise<Application> => {
  const ignore = (): void => {}
  return serve({
    actors: [Ledger, Shelf],
    workflows: [Bill, Chat, Export, Patrol, Box, Pallet, Sale, Closing, Permit],
    schedules: [schedule("year-end", { workflow: Closing, cron: "0 0 1 1 *", timeZone: "Europe/Zurich" })],
    expose: [{ actor: Shelf, calls: ["reserve", "add"] }, { workflow: Permit, events: [Approved] }],
    dataDirectory,
    port,
    address: `127.0.0.1:${runnerPort}`,
    handleSignals: false,
    logger: { debug: ignore, info: ignore, warn: ignore, error: ignore }
  })
}

export const startActors = async (app: Application): Promise<void> => {
  await app.call(Ledger, "acme").book({ lines: [1] }, { timeout: "2 minutes" })
  await app.send(Ledger, "acme").book({})
}

export const startRuns = async (app: Application): Promise<void> => {
  for (const id of ["sound", "empty/1", "declined"]) await app.start(Bill, { id })
  await app.start(Chat, { id: "ann" })
  for (const question of ["Tea?", "Milk?"]) await app.emit(Chat, "ann", Question, question)
  while ((await app.workflows.list({ failing: true })).items.length === 0) await setTimeout(100)
}
