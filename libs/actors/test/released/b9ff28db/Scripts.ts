/** Gives the commands of the scenarios to a running application, and reads the states of their runs. */
import type { Workflows } from "@dkv/actors"
import { type App, event } from "@dkv/actors/promise"
import { setTimeout as sleep } from "node:timers/promises"
import { isDeepStrictEqual } from "node:util"
import assert from "node:assert"
import { definitionOf } from "./Application.ts"
import type { Command, Deploy } from "./Scenario.ts"
import { scenarios } from "./scenarios/index.ts"
import type { Work } from "./Work.ts"

/** Only a test that fails waits so long. */
const patienceMillis = 180_000

/** Runs the scripts of one deploy, one scenario after the other. */
export const play = async (app: App, deploy: Deploy, log: ReadonlyArray<Work>): Promise<void> => {
  for (const [id, { script = { 2: ["start"] } as const }] of Object.entries(scenarios)) {
    for (const command of script[deploy] ?? []) await give(app, id, command, log)
  }
}

/** Undefined if there is no such run. */
export const show = (app: App, id: string): Promise<Workflows.Details | undefined> =>
  app.workflows.show(workflowOf(id), id).catch((error) => {
    if (error.reason !== "NotFound") throw error
    return undefined
  })

/** A value for each scenario, by its name. One at a time, because all at once would time out on a busy machine. */
export const forAll = async <A>(read: (id: string) => A | Promise<A>): Promise<Record<string, A>> =>
  Object.fromEntries(await Promise.all(Object.keys(scenarios).map(async (id) => [id, await read(id)] as const)))

/** Reads until the value is the wanted one. Fails with their difference if that does not happen. */
export const until = async <A>(read: () => A | Promise<A>, wanted: A): Promise<void> => {
  const deadline = performance.now() + patienceMillis
  let found = await read()
  while (!isDeepStrictEqual(found, wanted) && performance.now() < deadline) {
    await sleep(50)
    found = await read()
  }
  assert.deepStrictEqual(found, wanted)
}

export const workflowOf = (id: string): string => scenarios[id]!.workflow ?? "Order"

const give = async (app: App, id: string, command: Command, log: ReadonlyArray<Work>): Promise<unknown> => {
  const definition = definitionOf(workflowOf(id))
  if (command === "start") return app.start(definition, { id })
  if ("emit" in command) return app.emit(definition, id, event<string>(command.emit), command.value)
  if ("action" in command) return app.workflows.repair(definition, id, command)
  if ("until" in command) {
    return until(async () => `${id} is ${(await show(app, id))?.status}`, `${id} is ${command.until}`)
  }
  const wanted = { run: id, name: command.untilWork }
  return until(() => log.some(({ name, run }) => run === id && name === wanted.name) && wanted, wanted)
}
