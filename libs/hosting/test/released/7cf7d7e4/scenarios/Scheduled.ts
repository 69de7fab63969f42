/** The runs of schedules. Each schedule is due at 01:00 of New Year, an hour after the crash. */
import { go } from "../../ae2da538/Scenario.ts"
import type { Command } from "../../serve/Scenario.ts"
import type { Scenario, Scenarios } from "../Scenario.ts"

const keyOf = (schedule: string, year: number): string => `${schedule}/${year}-01-01T01:00:00Z`

const backfill = (schedule: string, year: number): Command => (app) =>
  app.schedules.backfill(schedule, { from: `${year}-01-01`, until: "2025-12-31" })

/** Without this, the schedule may look at its last run only after minutes. */
const wakeAfterRun = (schedule: string): ReadonlyArray<Command> => [
  { until: "completed" },
  (app) => app.schedules.resume(schedule)
]

const toCome: Scenario = {
  workflow: "Billing",
  body: ({ step }) => step("bill"),
  script: {},
  stored: ["absent", ""],
  work: "bill",
  outcome: `completed: "bill@3"`
}

export const scheduled: Scenarios = {
  [keyOf("yearly", 2023)]: {
    ...toCome,
    script: { 2: [backfill("yearly", 2023)] },
    stored: ["completed", "bill"],
    work: "",
    outcome: `completed: "bill@2"`
  },
  // The later times wait for this run.
  [keyOf("yearly", 2024)]: {
    workflow: "Billing",
    body: async ({ step, wait }) => `${await step("bill")} ${await wait("go")}`,
    script: { 3: [go, ...wakeAfterRun("yearly")] },
    stored: ["suspended", "bill"],
    work: "",
    outcome: `completed: "bill@2 yes"`
  },
  [keyOf("yearly", 2025)]: toCome,
  [keyOf("yearly", 2026)]: toCome,
  [keyOf("idle", 2026)]: toCome,
  [keyOf("paused", 2026)]: {
    ...toCome,
    script: { 2: [(app) => app.schedules.pause("paused")], 3: [(app) => app.schedules.resume("paused")] },
    work: "",
    outcome: "absent"
  },
  [keyOf("audit", 2025)]: {
    workflow: "Audit",
    effect: ({ stall, step }) => step("count", {}, stall),
    script: { 2: [backfill("audit", 2025)], 3: wakeAfterRun("audit") },
    stored: ["running", "count"],
    work: "count again (attempt 2)",
    outcome: `completed: "count@3"`
  },
  [keyOf("audit", 2026)]: {
    workflow: "Audit",
    effect: ({ step }) => step("count"),
    script: {},
    stored: ["absent", ""],
    work: "count",
    outcome: `completed: "count@3"`
  }
}
