/**
 * Opens the data directory that `write.ts` has written with the `serve` of b9ff28db, and drives its runs to their ends. The
 * folder `scenarios` says what each run must do. Uses only the public API.
 */
import { type App, checkStored, connect, Failure, serve } from "@dkv/actors/promise"
import { Client } from "@dkv/client"
import { DkvNode } from "@dkv/member/node"
import * as FreePorts from "@dkv/testing/FreePorts"
import { expect, it, onTestFinished, vi } from "@effect/vitest"
import { type Duration, Effect } from "effect"
import * as Fs from "node:fs"
import * as Os from "node:os"
import * as Path from "node:path"
import * as Archive from "../Archive.ts"
import { Ledger } from "./Actors.ts"
import * as Application from "./Application.ts"
import type { Scenario } from "./Scenario.ts"
import { scenarios } from "./scenarios/index.ts"
import * as Scripts from "./Scripts.ts"
import * as Stored from "./Stored.ts"
import * as Work from "./Work.ts"

type Ledgers = Readonly<Record<string, ReadonlyArray<string>>>

const ledgers: Ledgers = {
  "idle/50%": ["stored"],
  "keys": ["sent", "called"],
  "timers": ["after an hour"],
  "busy": ["first", "second", "third"],
  "open call": ["before", "open", "after"],
  "results": ["called", "sent"],
  "fails later": ["taken", "given back"],
  "is interrupted later": ["taken", "given back"]
}

const laterLedgers: Ledgers = {
  ...ledgers,
  timers: ["after an hour", "every five days"],
  delayed: ["after two days"]
}

it("the runs, messages and timers that the serve of b9ff28db has stored finish exactly once", async () => {
  const folder = Fs.mkdtempSync(Path.join(Os.tmpdir(), "dkv-released-"))
  onTestFinished(() => Fs.rmSync(folder, { recursive: true }))
  // Many runs fail or pause on purpose, and each logs that.
  const quiet = [vi.spyOn(console, "log"), vi.spyOn(console, "error")].map((spy) => spy.mockReturnValue())
  onTestFinished(() => quiet.forEach((spy) => spy.mockRestore()))
  Archive.unpack(new URL("data.json.br", import.meta.url), folder)
  const observed: Stored.Observed = JSON.parse(Fs.readFileSync(Path.join(folder, Stored.observedFile), "utf8"))
  const dataDirectory = Path.join(folder, Stored.dataFolder)
  const log = [...observed.log]

  await withoutRunner(dataDirectory, async (app, endpoints) => {
    await expectViews(app, observed)
    const problems = await checkStored({ ...Application.program(3, log), ...Application.options, endpoints })
    expect(problems.map(({ key }) => key)).toEqual(["blocked until its step is skipped"])
    expect(log, "checkStored runs no step").toEqual(observed.log)
  })

  const first = ({ outcome, work }: Scenario): Progress => [work, outcome]
  await withRunner(dataDirectory, "2 hours", log, async (app) => {
    await repeatWithKeys(app)
    await Scripts.play(app, 3, log)
    await expectRuns(app, log, observed.log.length, first)
    await expectAnswers(app)
    await Scripts.until(() => ledgersOf(app), ledgers)
    await app.call(Ledger, "timers").cancelTimer()
  })

  // The retention of the runs that b9ff28db has finished is over. All others stay, and no finished work is repeated.
  const count = log.length
  const later = ({ later, outcome, stored: [status], work }: Scenario): Progress =>
    later ?? ["", ["completed", "failed"].includes(status) && work === "" ? "absent" : outcome]
  await withRunner(dataDirectory, "169 hours", log, async (app) => {
    await expectRuns(app, log, count, later)
    await Scripts.until(() => ledgersOf(app), laterLedgers)
  })
  expect(log.slice(count).map(({ run }) => run)).toEqual(["a sleep that is not due"])
}, 900_000)

/** An operator sees each run as the release has shown it. Later versions may add fields. */
const expectViews = async (app: App, { runs }: Stored.Observed): Promise<void> => {
  expect(await Scripts.forAll((id) => Scripts.show(app, id))).toMatchObject(runs)
  await expectLists(app)
}

/** The lists and the counts agree with the status of each run. */
const expectLists = async (app: App): Promise<void> => {
  const statuses = await Scripts.forAll(async (id) => (await Scripts.show(app, id))?.status)
  for (const status of ["running", "suspended", "paused", "blocked", "completed", "failed"] as const) {
    const keys = Object.keys(statuses).filter((id) => statuses[id] === status).sort()
    const listed = async () => ({
      keys: (await app.workflows.list({ status })).items.map(({ key }) => key).sort(),
      count: (await app.workflows.count({ status })).reduce((sum, { count }) => sum + count, 0)
    })
    await Scripts.until(listed, { keys, count: keys.length })
  }
}

type Progress = readonly [work: string, outcome: string]

/** Waits until each run has done the wanted work since the index `from` of the log, and has the wanted outcome. */
const expectRuns = async (
  app: App,
  log: ReadonlyArray<Work.Work>,
  from: number,
  wanted: (scenario: Scenario) => Progress
): Promise<void> => {
  const progressOf = async (id: string): Promise<Progress> => {
    const outcome = await outcomeOf(app, id)
    return [Work.describe(log, id, from), outcome]
  }
  await Scripts.until(() => Scripts.forAll(progressOf), await Scripts.forAll((id) => wanted(scenarios[id]!)))
  await expectLists(app)
}

/** A caller gets the same result or `Failure` of an async run as an operator. */
const expectAnswers = async (app: App): Promise<void> => {
  for (const [id, { outcome, workflow = "Order" }] of Object.entries(scenarios)) {
    if (workflow === "Invoice" || !/^(?:completed|failed)/.test(outcome)) continue
    const answer = await app.execute(Application.definitionOf(workflow), { id }).then(
      (result) => `completed: ${JSON.stringify(result ?? null)}`,
      (error) => error instanceof Failure ? `failed: ${describeError(error)}` : "another error"
    )
    expect(answer, id).toBe(/^(?:completed|failed: Failure)/.test(outcome) ? outcome : "another error")
  }
}

/** The status of a run, and its result or error as an operator sees it. */
const outcomeOf = async (app: App, id: string): Promise<string> => {
  const run = await Scripts.show(app, id)
  if (run?.status === "completed") return `completed: ${JSON.stringify(run.result ?? null)}`
  return run?.status === "failed" ? `failed: ${describeError(run.error)}` : run?.status ?? "absent"
}

const describeError = (error: unknown): string => {
  if (typeof error === "string") return error
  const { _tag, data, message, name } = error as Failure
  return `${_tag ?? name}: ${message}${data === undefined || data === null ? "" : ` ${JSON.stringify(data)}`}`
}

const repeatWithKeys = async (app: App): Promise<void> => {
  await app.send(Ledger, "keys").note("again", { idempotencyKey: "sent" })
  await app.send(Ledger, "busy").note("again", { idempotencyKey: "unhandled" })
  expect(await app.call(Ledger, "keys").note("again", { idempotencyKey: "called" })).toBe(2)
  await expect(app.call(Ledger, "keys").refuse("again", { idempotencyKey: "refused" })).rejects.toThrow("first")
}

const ledgersOf = async (app: App): Promise<Ledgers> => {
  const found: Record<string, ReadonlyArray<string>> = {}
  for await (const { id, state } of app.list(Ledger)) if (state.length > 0) found[id] = state
  return found
}

const freeAddress = async (): Promise<string> => `localhost:${await Effect.runPromise(FreePorts.one)}`

/** Runs the member alone. It ends the lease of the crashed runner, whose port may belong to another test by now. */
const withoutRunner = async (
  dataDirectory: string,
  use: (app: App, endpoints: string) => Promise<void>
): Promise<void> => {
  const address = await freeAddress()
  const member = DkvNode.layer({
    name: "dkv-0",
    dataDirectory,
    listenPeerAddress: address,
    listenClientAddress: address
  })
  const resetClock = Stored.setAge("1 hour")
  await Effect.gen(function*() {
    const client = yield* Client.Client
    for (const lease of yield* client.leases()) yield* client.revokeLease(lease)
    const app = yield* Effect.promise(() => connect({ endpoints: address, sharding: Application.options.sharding }))
    yield* Effect.promise(() => use(app, address).finally(app.close))
  }).pipe(Effect.provide(member), Effect.runPromise).finally(resetClock)
}

const withRunner = async (
  dataDirectory: string,
  age: Duration.Input,
  log: Array<Work.Work>,
  use: (app: App) => Promise<void>
): Promise<void> => {
  const resetClock = Stored.setAge(age)
  try {
    const port = await Effect.runPromise(FreePorts.one)
    const address = await freeAddress()
    const app = await serve({ ...Application.program(3, log), ...Application.options, dataDirectory, port, address })
    await use(app).finally(app.close)
  } finally {
    resetClock()
  }
}
