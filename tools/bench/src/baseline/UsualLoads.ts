/** The loads of the row serve-baseline: runs and calls of `serve/Program.ts`. */
import * as Limits from "../Limits.ts"
import * as Operations from "../serve/Operations.ts"
import { type Load, steady, type Turn, until } from "./Load.ts"

const three = { count: 3 } as const
const one = { count: 1 } as const

const runs = (shape: Parameters<typeof Operations.execute>[1], callers = Limits.actorCallers) => (turn: Turn) =>
  steady(turn, callers, Operations.execute(turn.app, shape))

const oneStep = runs({ steps: 1 })
const tenSteps = runs({ steps: 10 })
const lone = runs({ steps: 10 }, 1)

const whileRemoving: Load["measure"] = async (turn) => {
  const leadIn = await oneStep({ ...turn, millis: 2 * Limits.shortRetentionMillis })
  const { count, value } = await oneStep(turn)
  // Otherwise the removal would slow the turn of the other side down.
  await until(
    "retention has removed all runs",
    async () => (await turn.app.workflows.count()).every(({ count }) => count === 0)
  )
  return { value, count: leadIn.count + count }
}

export const loads: Readonly<Record<string, Load>> = {
  "one-step": { title: "runs of one step", replicas: three, measure: oneStep },
  "ten-steps": { title: "runs of ten steps", replicas: three, measure: tenSteps },
  "slow-steps": { title: "runs of ten steps of 20 ms", replicas: three, measure: runs({ steps: 10, stepMillis: 20 }) },
  "lone": { title: "runs of ten steps, one caller", replicas: three, measure: lone },
  "order": {
    title: "runs with five steps, two undos, a call and an event",
    replicas: three,
    measure: (turn) => steady(turn, Limits.actorCallers, Operations.purchase(turn.app))
  },
  "calls": {
    title: "calls",
    replicas: three,
    measure: (turn) => steady(turn, Limits.actorCallers, Operations.call(turn.app))
  },
  "calls-http": {
    title: "calls over HTTP at the members",
    replicas: three,
    measure: (turn) => steady(turn, Limits.actorCallers, Operations.callOverHttp(turn.endpoints))
  },
  "one-step-1": { title: "runs of one step", replicas: one, measure: oneStep },
  "ten-steps-1": { title: "runs of ten steps", replicas: one, measure: tenSteps },
  "lone-1": { title: "runs of ten steps, one caller", replicas: one, measure: lone },
  "retention": {
    title: "runs of one step while retention removes as many",
    replicas: { ...three, retention: { workflows: Limits.shortRetentionMillis } },
    measure: whileRemoving
  }
}
