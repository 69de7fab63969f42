/** Runs whose code changes from one deploy to the next. */
import { Failure } from "@dkv/hosting/promise"
import type { Command, Scenario, Tools } from "../../serve/Scenario.ts"

const begin: ReadonlyArray<Command> = ["start", { until: "suspended" }]

/** The event makes deploy 2 replay the run. */
const replay: Command = { emit: "first", value: "yes" }

const end: Command = { emit: "second", value: "yes" }

const waitTwice = async ({ wait }: Tools): Promise<void> => {
  await wait("first")
  await wait("second")
}

/** Only these deploys have the step `mail`. */
const mailsIn = (...deploys: ReadonlyArray<number>) => async (tools: Tools): Promise<string> => {
  const paid = await tools.step("pay", { undo: true })
  if (deploys.includes(tools.deploy)) await tools.step("mail")
  await waitTwice(tools)
  return `${paid} ${await tools.step("ship")}`
}

const guarded = async (tools: Tools): Promise<string> => {
  const isNew = tools.deploy >= 2 && await tools.run.since("check")
  if (isNew) await tools.step("check")
  const paid = await tools.step("pay")
  await waitTwice(tools)
  return `${isNew} ${paid}`
}

export const deploys: Readonly<Record<string, Scenario>> = {
  "added steps": {
    async body(tools) {
      const results = [await tools.step("reserve")]
      if (tools.deploy >= 3 && await tools.run.since("score")) results.push(await tools.step("score"))
      if (tools.deploy >= 2) results.push(await tools.step("check"))
      results.push(await tools.step("pay"))
      await waitTwice(tools)
      return results.join(" ")
    },
    script: { 1: begin, 2: [replay], 3: [end] },
    stored: ["suspended", "reserve, pay, check"],
    work: "",
    outcome: `completed: "reserve@1 check@2 pay@1"`
  },
  "an added step that is undone": {
    async body(tools) {
      await tools.step("reserve", { undo: true })
      if (tools.deploy >= 2) await tools.step("check", { undo: true })
      await tools.step("pay", { undo: true })
      await waitTwice(tools)
      throw new Failure("refused")
    },
    script: { 1: begin, 2: [replay], 3: [end] },
    stored: ["suspended", "reserve, pay, check"],
    work: "undo pay@1, undo check@2, undo reserve@1",
    outcome: "failed: Failure: refused"
  },
  "an added step that is open": {
    async body(tools) {
      if (tools.deploy >= 2) await tools.step("check", { undo: true, stalls: "work" })
      const paid = await tools.step("pay")
      await tools.wait("first")
      return paid
    },
    script: { 1: begin, 2: [replay] },
    stored: ["running", "pay, check"],
    work: "check again",
    outcome: `completed: "pay@1"`
  },
  "a step that is added while the run is undone": {
    async body(tools) {
      await tools.step("reserve", { undo: true })
      tools.run.undo(() => waitTwice(tools))
      if (tools.deploy >= 2) await tools.step("check", { undo: true })
      await tools.step("pay", { undo: true })
      throw new Failure("refused")
    },
    script: { 1: begin, 2: [replay], 3: [end] },
    stored: ["suspended", "reserve, pay, undo pay@1, check, undo check@2"],
    work: "undo reserve@1",
    outcome: "failed: Failure: refused"
  },
  "older than its marker": {
    body: guarded,
    script: { 1: begin, 2: [replay], 3: [end] },
    stored: ["suspended", "pay"],
    work: "",
    outcome: `completed: "false pay@1"`
  },
  "newer than its marker": {
    body: guarded,
    script: { 2: ["start", replay], 3: [end] },
    stored: ["suspended", "check, pay"],
    work: "",
    outcome: `completed: "true pay@2"`
  },
  "a renamed step": {
    async body(tools) {
      const paid = await (tools.deploy < 3 ? tools.step("pay") : tools.step("charge", { formerly: "pay" }))
      await tools.wait("second")
      return paid
    },
    script: { 2: ["start"], 3: [end] },
    stored: ["suspended", "pay"],
    work: "",
    outcome: `completed: "pay@2"`
  },
  "blocked until its step is back": {
    body: mailsIn(1, 3),
    script: { 1: begin, 2: [replay, { until: "blocked" }, end] },
    stored: ["blocked", "pay, mail"],
    work: "ship",
    outcome: `completed: "pay@1 ship@3"`
  },
  "blocked with an interrupt": {
    body: mailsIn(1, 3),
    script: { 1: begin, 2: [replay, { until: "blocked" }, { action: "interrupt" }] },
    stored: ["blocked", "pay, mail"],
    work: "undo pay@1",
    outcome: "failed: interrupted"
  },
  "blocked until its step is skipped": {
    body: mailsIn(1),
    script: { 1: begin, 2: [replay], 3: [{ until: "blocked" }, { action: "skip", step: "mail" }, end] },
    stored: ["blocked", "pay, mail"],
    work: "ship",
    outcome: `completed: "pay@1 ship@3"`
  },
  "has skipped a step": {
    body: mailsIn(1),
    script: { 1: begin, 2: [replay, { until: "blocked" }, { action: "skip", step: "mail" }], 3: [end] },
    stored: ["suspended", "pay, mail"],
    work: "ship",
    outcome: `completed: "pay@1 ship@3"`
  },
  "blocked without its workflow": {
    workflow: "Report",
    body: ({ step }) => step("count"),
    stored: ["blocked", ""],
    work: "count",
    outcome: `completed: "count@3"`
  }
}
