/** Makes the `Tools` of an async body. */
import { event, type WorkflowRun } from "@dkv/hosting/promise"
import type { Deploy, Payload, Tools } from "./Scenario.ts"
import { definitionOf } from "./Scripts.ts"
import type { Work } from "./Work.ts"

/** It never ends in a deploy that crashes. */
export const stall = (deploy: Deploy): Promise<void> =>
  deploy === 0 || deploy === 2 ? new Promise(() => {}) : Promise.resolve()

export const make = (
  run: WorkflowRun<Payload>,
  { id, round = 1 }: Payload,
  deploy: Deploy,
  log: Array<Work>
): Tools => ({
  run,
  deploy,
  round,
  step: (name, { also, returns, stalls, undo, ...more } = {}) =>
    run.step(name, async ({ attempt, key }) => {
      log.push({ run: id, name, attempt, key })
      await also?.(attempt)
      if (stalls === "work") await stall(deploy)
      return returns === undefined ? `${name}@${deploy}` : returns() as string
    }, {
      ...more,
      undo: undo && (async (result, { attempt, key }) => {
        log.push({ run: id, name: `undo ${result}`, attempt, key })
        if (stalls === "undo") await stall(deploy)
      })
    }),
  wait: (name, timeout) => run.wait(event<string>(name), { timeout }),
  emit: (id, name, value) => run.emit(definitionOf("Order"), id, event<string>(name), value),
  execute: (id) => run.execute(definitionOf("Order"), { id }),
  start: (id) => run.start(definitionOf("Order"), { id })
})
