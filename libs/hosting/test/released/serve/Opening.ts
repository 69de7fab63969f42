/** Opens the data directory of a fixture, and drives its runs to their ends. Uses only the public API. */
import { type Application, checkStored, Failure, serve } from "@dkv/hosting/promise"
import * as Archive from "@dkv/testing/Archive"
import * as FreePorts from "@dkv/testing/FreePorts"
import { expect, onTestFinished } from "@effect/vitest"
import { type Duration, Effect } from "effect"
import * as Fs from "node:fs"
import * as Os from "node:os"
import * as Path from "node:path"
import { silenceLog } from "../Quiet.ts"
import * as Member from "./Member.ts"
import * as Progress from "./Progress.ts"
import type { Fixture, Scenario, Scenarios } from "./Scenario.ts"
import * as Scripts from "./Scripts.ts"
import * as Stored from "./Stored.ts"
import * as Work from "./Work.ts"

/** `url` is that of the member. */
type Check = (app: Application, url: string) => Promise<void>

/** What a release checks besides its scenarios. */
export interface Checks {
  /** Returns `Observed.more` again. */
  readonly observeMore?: (app: Application, before: object) => Promise<object>
  /** Two hours after the crash. */
  readonly beforeScripts: Check
  readonly afterScripts: Check
  /** A week later. */
  readonly later: Check
}

/** Returns the data directory, which the end of the present test removes. */
export const unpack = (archive: URL): { readonly dataDirectory: string; readonly observed: Stored.Observed } => {
  const folder = Fs.mkdtempSync(Path.join(Os.tmpdir(), "dkv-released-"))
  onTestFinished(() => Fs.rmSync(folder, { recursive: true }))
  Archive.unpack(archive, folder)
  const observed = JSON.parse(Fs.readFileSync(Path.join(folder, Stored.observedFile), "utf8"))
  return { dataDirectory: Path.join(folder, Stored.dataFolder), observed }
}

export const finishAll = async (archive: URL, { program, scenarios }: Fixture, checks: Checks): Promise<void> => {
  silenceLog()
  const { dataDirectory, observed } = unpack(archive)
  const log = [...observed.log]
  const withRunner = (age: Duration.Input, use: Check): Promise<void> =>
    atAge(age, async () => {
      const port = await Effect.runPromise(FreePorts.one)
      const address = await Member.freeAddress()
      const app = await serve({ ...program(3, log), ...Stored.options, dataDirectory, port, address })
      await use(app, `http://localhost:${port}`).finally(app.close)
    })

  await atAge("1 hour", () =>
    Member.withCaller(dataDirectory, async (app, endpoints) => {
      // An operator sees all as the release has shown it. Later versions may add fields.
      const runs = await Scripts.forAll(scenarios, (id, scenario) => Scripts.show(app, id, scenario))
      expect(runs).toMatchObject(observed.runs)
      if (checks.observeMore) expect(await checks.observeMore(app, observed.more!)).toMatchObject(observed.more!)
      await expectLists(app, scenarios, Object.keys(scenarios).filter((id) => scenarios[id]!.script?.outage))
      const problems = await checkStored({ ...program(3, log), ...Stored.options, endpoints })
      // These programs define an event only at its wait, so an unread one has no known schema.
      const checked = problems.filter(({ reason }) => !reason.includes("cannot be checked"))
      const reported = checked.map(({ key }) => key!).filter((key) => !scenarios[key]?.mayBeReported)
      expect(reported).toEqual(["blocked until its step is skipped"])
      expect(log, "checkStored runs no step").toEqual(observed.log)
    }))

  await withRunner("2 hours", async (app, url) => {
    await checks.beforeScripts(app, url)
    await Scripts.play(app, scenarios, 3, log)
    await Progress.until(app, scenarios, log, observed.log.length, Progress.first)
    await expectLists(app, scenarios)
    if (observed.continued) expectKeys(scenarios, log.slice(observed.log.length), observed.continued)
    await expectAnswers(app, scenarios)
    await checks.afterScripts(app, url)
  })

  // The retention of the runs that the release has finished is over. All others stay, and no finished work is repeated.
  const count = log.length
  const later = ({ later, outcome, stored: [status], work }: Scenario): Progress.Progress =>
    later ?? ["", ["completed", "failed"].includes(status) && work === "" ? "absent" : outcome]
  await withRunner("169 hours", async (app, url) => {
    await Progress.until(app, scenarios, log, count, later)
    await expectLists(app, scenarios)
    await checks.later(app, url)
  })
  expect(await Scripts.forAll(scenarios, (id) => Work.describe(log, id, count)))
    .toEqual(await Scripts.forAll(scenarios, (_, one) => later(one)[0]))
}

const atAge = (age: Duration.Input, use: () => Promise<void>): Promise<void> => {
  const resetClock = Stored.setAge(age)
  return use().finally(resetClock)
}

/** The lists and the counts agree with the status of each run. Only a runner lists a run anew, so some may be `lagging`. */
const expectLists = async (
  app: Application,
  scenarios: Scenarios,
  lagging: ReadonlyArray<unknown> = []
): Promise<void> => {
  const statuses = await Scripts.forAll(scenarios, async (id, one) => (await Scripts.show(app, id, one))?.status)
  const isExact = (id: unknown): boolean => !lagging.includes(id)
  for (const status of ["running", "suspended", "paused", "blocked", "completed", "failed"] as const) {
    const keys = Object.keys(statuses).filter((id) => statuses[id] === status).filter(isExact).sort()
    const listed = async () => {
      const { items } = await app.workflows.list({ status, limit: 1000 })
      const surplus = (await app.workflows.count({ status })).reduce((sum, { count }) => sum + count, -keys.length)
      return {
        keys: items.map(({ key }) => key).filter(isExact).sort(),
        isCounted: surplus >= 0 && surplus <= lagging.length
      }
    }
    await Scripts.until(listed, { keys, isCounted: true })
  }
}

/** Each step has got the idempotency key that the release gives it. So a service would recognize one that had begun unnoticed. */
const expectKeys = (
  scenarios: Scenarios,
  done: ReadonlyArray<Work.Work>,
  byRelease: ReadonlyArray<Work.Work>
): void => {
  const keysIn = (log: ReadonlyArray<Work.Work>): ReadonlyArray<string> =>
    log.filter(({ run }) => scenarios[run]!.stored[0] !== "absent").map(({ key, name, run }) =>
      `${run}: ${name}: ${key}`
    )
  const known = new Set(keysIn(byRelease))
  expect(keysIn(done).filter((line) => !known.has(line)), "the release gives these steps other keys").toEqual([])
}

/** A caller gets the same result or `Failure` of an async run as an operator. */
const expectAnswers = async (app: Application, scenarios: Scenarios): Promise<void> => {
  for (const [id, scenario] of Object.entries(scenarios)) {
    const { body, outcome } = scenario
    if (body === undefined || !/^(?:completed|failed)/.test(outcome)) continue
    const definition = Scripts.definitionOf(Scripts.workflowOf(scenario))
    const answer = await app.execute(definition, { id }, { ifExists: "keep" }).then(
      (result) => `completed: ${JSON.stringify(result ?? null)}`,
      (error) => error instanceof Failure ? `failed: ${Progress.describeError(error)}` : "another error"
    )
    const wanted = scenario.answer === undefined ? outcome : `completed: ${JSON.stringify(scenario.answer)}`
    expect(answer, id).toBe(/^(?:completed|failed: Failure)/.test(outcome) ? wanted : "another error")
  }
}
