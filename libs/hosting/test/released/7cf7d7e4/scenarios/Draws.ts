/** Runs that have drawn random values in their bodies, and wait. A step has stored the values, so the replay compares its own with them. */
import { Workflows } from "@dkv/hosting"
import { Effect, Random, Schema } from "effect"
import { randomUUID } from "node:crypto"
import { go, startAndWait } from "../../ae2da538/Scenario.ts"
import { tracer, uuid } from "../Packages.ts"
import type { Scenario, Scenarios } from "../Scenario.ts"

const waiting = {
  script: { 2: startAndWait, 3: [go] },
  stored: ["suspended", "pay"],
  work: "",
  outcome: `completed: "the same"`
} as const

const compare = (drawn: string, stored: string): string => drawn === stored ? "the same" : `${drawn}, not ${stored}`

/** Each draws in the first turn of its body, and in a later one. */
const inBothStyles = (name: string, draw: () => ReadonlyArray<unknown>): Record<string, Scenario> => ({
  [`has drawn ${name}`]: {
    ...waiting,
    async body({ run, step, wait }) {
      const first = draw()
      await step("pay")
      const drawn = [...first, ...draw()].join()
      const stored = await run.step("note", () => drawn)
      await wait("go")
      return compare(drawn, stored)
    }
  },
  [`Effect: has drawn ${name}`]: {
    ...waiting,
    workflow: "Parcel",
    effect: Effect.fnUntraced(function*({ step, wait }) {
      const first = [...draw(), yield* Random.next]
      yield* step("pay")
      const drawn = [...first, yield* Random.next, ...draw(), yield* Workflows.uuid].join()
      const stored = yield* Workflows.step("note", () => Effect.succeed(drawn), { success: Schema.String })
      yield* wait("go")
      return compare(drawn, stored)
    })
  }
})

export const draws: Scenarios = {
  ...inBothStyles("by itself", () => [Math.random(), randomUUID(), Math.random(), crypto.randomUUID(), Date.now()]),
  ...inBothStyles("ids of the package uuid", () => [uuid.v4(), randomUUID(), uuid.v4(), Math.random()]),
  ...inBothStyles("beside another package", () => [tracer.id(), Math.random(), tracer.id(), randomUUID(), uuid.v4()])
}
