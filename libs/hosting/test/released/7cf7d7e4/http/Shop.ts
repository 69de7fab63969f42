/** `OrderShop`, and streams, labels, limits and a schedule. `record.ts` has run it on the release 7cf7d7e4, so it uses only its API. */
import { actor, event, schedule, type Scheduled, stream, workflow } from "@dkv/hosting/promise"
import { z } from "zod"
import { shop as earlier } from "./OrderShop.ts"
import type { Definition } from "../../http/Shop.ts"

const Lines = stream("Lines", z.string(), { keep: 3 })
const Secrets = stream<string>("Secrets")
const Say = event("Say", z.string(), { repeats: true })
const Go = event("Go")

const Room = actor("Room", {
  initial: { since: new Date(0), tags: new Set<string>() },
  streams: [Lines],
  payloads: { post: z.array(z.string()) },
  calls: {
    async post(self, lines) {
      for (const line of lines) await self.append(Lines, line)
      await self.append(Secrets, "hidden")
      return self.state.tags.add(lines[0]!)
    }
  }
})

/** It takes an event in each of its two rounds. One run of a `line` is open at a time. */
const Chat = workflow("Chat", {
  payload: z.object({ id: z.string(), line: z.string(), isLast: z.boolean().default(false) }),
  key: ({ id }) => id,
  events: [Say, Go],
  streams: [Lines],
  limit: ({ line }) => ({ key: line, concurrent: 1 }),
  labels: ({ line }) => ({ line }),
  async run(run, payload): Promise<string> {
    if (payload.isLast) await run.wait(Go)
    const text = await run.wait(Say)
    await run.step("answer", ({ append }) => append(Lines, text))
    run.label({ last: text })
    return payload.isLast ? text : run.continueWith({ ...payload, isLast: true })
  }
})

const Billing = workflow("Billing", { key: ({ key }: Scheduled) => key, run: async (_, { due }) => due })

const { actors = [], expose = [], workflows = [] } = earlier.program

export const shop: Definition = {
  ...earlier,
  program: {
    actors: [...actors, Room],
    workflows: [...workflows, Chat, Billing],
    schedules: [schedule("yearly", { workflow: Billing, cron: "0 2 1 1 *", timeZone: "Europe/Zurich" })],
    expose: [...expose, { actor: Room, calls: ["post"], state: true }, { workflow: Chat, events: [Say, Go] }]
  }
}
