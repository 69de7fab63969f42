/** Runs and steps in the queues of limits. Those that wait return their place in the order of their starts. */
import type { Workflows } from "@dkv/hosting"
import type { Tools } from "../../serve/Scenario.ts"
import { go, type Scenario, type Scenarios, startAndWait } from "../Scenario.ts"

const encode = { key: "encode", concurrent: 1 }
const tenant = { key: "tenant/a", concurrent: 5 }
const hourly = { key: "hourly", concurrent: 5, perMinute: 1 / 60 }

let turns = 0
let isMended = false

/** The tests of two releases have these runs, and may share a process. */
export const resetTurns = (): void => {
  turns = 0
  isMended = false
}

const queued = (limit: Workflows.Limit | ReadonlyArray<Workflows.Limit>, turn: number): Scenario => ({
  workflow: "Job",
  limit,
  body: async ({ run, step }) => `${await step("encode")} ${await run.step("turn", () => ++turns)}`,
  script: { 2: startAndWait },
  stored: ["suspended", ""],
  work: "encode",
  outcome: `completed: "encode@3 ${turn} token@3"`,
  labels: { team: "a/b" }
})

const inList = (stalls?: "work") => ({ step }: Tools): Promise<string> =>
  step("print", {
    limit: [{ key: "paper", concurrent: 2 }, { key: "printer", concurrent: 1 }],
    ...stalls && { stalls }
  })

export const queues: Scenarios = {
  "holds the limit of runs": {
    workflow: "Job",
    limit: [tenant, encode],
    body: async ({ execute, step }) => `${await step("encode")} ${await execute("the child of a holder")}`,
    script: { 2: startAndWait },
    stored: ["suspended", "encode"],
    work: "",
    outcome: `completed: "encode@2 yes token@2"`
  },
  "the child of a holder": {
    // A step with the limit of its parent would wait for ever, so it pauses the run until its code is mended.
    body: async ({ step, wait }) => {
      const answer = await wait("go")
      return isMended ? answer : await step("encode", { limit: encode })
    },
    script: { 3: [go, { until: "paused" }, async () => void (isMended = true), { action: "resume" }] },
    stored: ["suspended", ""],
    work: "",
    outcome: `completed: "yes"`
  },
  "queued with a low priority": queued({ ...encode, priority: -1 }, 4),
  "queued first": queued(encode, 2),
  "queued with a list of limits": queued([tenant, encode], 3),
  "queued with a high priority": queued({ ...encode, priority: 7 }, 1),
  "has used the rate of runs": {
    workflow: "Job",
    limit: hourly,
    body: ({ wait }) => wait("go"),
    script: { 2: startAndWait, 3: [go] },
    stored: ["suspended", ""],
    work: "",
    outcome: `completed: "yes token@2"`
  },
  "waits for the rate of runs": {
    workflow: "Job",
    limit: hourly,
    body: ({ step }) => step("mail"),
    stored: ["suspended", ""],
    work: "mail",
    outcome: `completed: "mail@3 token@3"`
  },
  "has waited for a turn of a rate": {
    async body({ step, wait }) {
      for (const name of ["first", "second"]) await step(name, { limit: { key: "often", perMinute: 60 } })
      return wait("go")
    },
    script: { 2: ["start"], 3: [go] },
    stored: ["suspended", "first, second"],
    work: "",
    outcome: `completed: "yes"`
  },
  "holds a list of limits": {
    body: inList("work"),
    script: { 2: ["start", { untilWork: "print" }] },
    stored: ["running", "print"],
    work: "print again (attempt 2)",
    outcome: `completed: "print@3"`
  },
  "waits for the last of its limits": {
    body: inList(),
    script: { 2: startAndWait },
    stored: ["suspended", ""],
    work: "print",
    outcome: `completed: "print@3"`
  },
  "waits for the first of its limits": {
    body: inList(),
    stored: ["suspended", ""],
    work: "print",
    outcome: `completed: "print@3"`
  }
}
