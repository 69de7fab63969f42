/** Runs that have passed a place where later versions have another rule. */
import { Workflows } from "@dkv/hosting"
import { Failure } from "@dkv/hosting/promise"
import { Effect } from "effect"
import { randomBytes } from "node:crypto"
import { setTimeout as sleep } from "node:timers/promises"
import { Parcel } from "../../ae2da538/Parcel.ts"
import { go, startAndWait } from "../../ae2da538/Scenario.ts"
import type { Tools } from "../../serve/Scenario.ts"
import type { Scenario, Scenarios } from "../Scenario.ts"

/** `mail` fails, and `pay` succeeds. The `slow` one ends last. */
const catchesAll = (slow: "pay" | "mail", undo?: true) => async ({ step, wait }: Tools): Promise<string> => {
  const work = (name: string): Promise<void> => sleep(name === slow ? 1000 : 0)
  try {
    await Promise.all([
      step("pay", { ...undo && { undo }, also: () => work("pay") }),
      step("mail", { also: () => work("mail").then(() => Promise.reject(new Failure("no address"))) })
    ])
    return "not caught"
  } catch {
    return `caught ${await wait("go")}`
  }
}

const caught = {
  script: { 2: ["start"], 3: [go] },
  stored: ["suspended", "pay, mail"],
  work: "",
  outcome: `completed: "caught yes"`
} as const

/** Today's code pauses such a run at its end. A resume completes it, and undoes nothing. */
const caughtWithUndo = (slow: "pay" | "mail", workOfRelease: string): Scenario => ({
  ...caught,
  body: catchesAll(slow, true),
  script: { ...caught.script, 3: [go, { until: "paused" }, { action: "resume" }] },
  byRelease: { script: caught.script, work: workOfRelease }
})

export const rules: Scenarios = {
  "paused for a result that cannot be stored": {
    async body({ deploy, step }) {
      const paid = await step("pay")
      const answer = await step("post", { returns: () => deploy < 3 ? new Response("sent") : "sent" })
      return `${paid} ${answer} ${await step("ship")}`
    },
    script: { 2: ["start", { until: "paused" }], 3: [{ action: "resume" }] },
    stored: ["paused", "pay, post"],
    work: "post again (attempt 2), ship",
    outcome: `completed: "pay@2 sent ship@3"`
  },
  "has caught the failure of a Promise.all without an undo": { ...caught, body: catchesAll("pay") },
  "has caught the failure of a Promise.all after a step with an undo": caughtWithUndo("mail", ""),
  "has caught the failure of a Promise.all before a step with an undo": caughtWithUndo("pay", "undo pay@2"),
  "has a loser of a race with an undo": {
    async body({ step, wait }) {
      const slow = step("bus", { undo: true, also: () => sleep(1000) })
      return `${await Promise.race([slow, step("taxi", { undo: true })])} ${await wait("go")}`
    },
    script: { 2: ["start"], 3: [go] },
    stored: ["suspended", "bus, taxi"],
    work: "undo bus@2",
    outcome: `completed: "taxi@2 yes"`
  },
  "paused for a mistake": {
    async body({ deploy, step }) {
      const paid = await step("pay")
      if (deploy < 3) randomBytes(8)
      return `${paid} ${await step("ship")}`
    },
    script: { 2: ["start", { until: "paused" }], 3: [{ action: "resume" }] },
    stored: ["paused", "pay"],
    work: "ship",
    outcome: `completed: "pay@2 ship@3"`
  },
  "Effect: has repeated the name of an activity": {
    workflow: "Parcel",
    effect: Effect.fnUntraced(function*({ activity, wait }) {
      const charged = yield* Effect.forEach([1, 2, 3], () => activity("charge"))
      return `${charged} ${yield* wait("go")} ${yield* activity("ship")}`
    }),
    script: { 2: startAndWait, 3: [go] },
    stored: ["suspended", "charge"],
    work: "ship",
    outcome: `completed: "charge@2,charge@2,charge@2 yes ship@3"`
  },
  // The release gives an activity the same key in each round. The open one may have reached its service with that key.
  "Effect: an open activity in its second round": {
    workflow: "Parcel",
    effect: Effect.fnUntraced(function*({ activity, id, round, stall }) {
      const charged = yield* activity("charge", round === 2 ? stall : Effect.void)
      if (round === 1) return yield* Workflows.continueWith(Parcel, { id, round: 2 })
      return `${charged} ${yield* activity("ship")}`
    }),
    stored: ["running", "charge, charge again"],
    work: "charge again, ship",
    outcome: `completed: "charge@3 ship@3"`
  }
}
