/** Workflows with streams, labels and limits. The other rows measure replicas that have none of them. */
import { event, stream, workflow } from "@dkv/hosting/promise"
import { Schema } from "effect"
import { randomBytes } from "node:crypto"
import { setImmediate, setTimeout } from "node:timers/promises"
import { queuePlaces, streamTokens, timedTokens, tokenPauseMillis } from "../Limits.ts"

export const Tokens = stream<string>("Tokens")
export const Go = event("Go")

/** The entry after which a run waits for `Go`. */
export const ready = "ready"

/** Appends its history in entries of 1 kB, and after `Go` its tokens. Each has its own turn of the event loop, as from a socket. */
export const Answer = workflow("Answer", {
  payload: Schema.toStandardSchemaV1(Schema.Struct({ id: Schema.String, historyKilobytes: Schema.Finite })),
  key: ({ id }) => id,
  streams: [Tokens],
  async run(run, { historyKilobytes }) {
    await run.step("history", async ({ append }) => {
      for (let entry = 0; entry < historyKilobytes; entry++) await append(Tokens, "h".repeat(1000))
      await append(Tokens, ready)
    })
    await run.wait(Go)
    await run.step("answer", async ({ append }) => {
      for (let token = 0; token < streamTokens; token++) await append(Tokens, await setImmediate(" word"))
    })
  }
})

/** Each token is the time of its append, in nanoseconds. All processes of a machine share that clock. */
export const Ticks = workflow("Ticks", {
  key: ({ id }: { id: string }) => id,
  async run(run) {
    await run.append(Tokens, ready)
    await run.wait(Go)
    await run.step("ticks", async ({ append }) => {
      for (let token = 0; token < timedTokens; token++) {
        await setTimeout(tokenPauseMillis)
        await append(Tokens, String(process.hrtime.bigint()))
      }
    })
  }
})

export const Labelled = workflow("Labelled", {
  key: ({ id }: { id: string; customer: string }) => id,
  labels: ({ customer }) => ({ customer }),
  run: (run) => run.step("work", () => 1)
})

export const limit = { key: "jobs", concurrent: queuePlaces }

export const Job = workflow("Job", {
  key: ({ id }: { id: number }) => String(id),
  limit,
  run: (run) => run.step("work", () => 1)
})

/** Takes a place before all jobs, and holds it until `Go`. */
export const Holder = workflow("Holder", {
  key: ({ id }: { id: string }) => id,
  limit: { ...limit, priority: 1 },
  async run(run) {
    run.label({ holds: true })
    await run.wait(Go)
  }
})

/** Its step returns a text of this size, which cannot be compressed much. */
export const Export = workflow("Export", {
  key: ({ id }: { id: string; bytes: number }) => id,
  run: async (run, { bytes }) => (await run.step("render", () => randomBytes(0.75 * bytes).toString("base64"))).length
})
