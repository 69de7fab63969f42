/** It compiles with `strict`, as all tests do, and without it in `WithoutStrict.long.test.ts`. */
// @effect-diagnostics asyncFunction:off
import { z } from "zod"
import { client } from "../../src/browser.ts"
import { actor, connect, event, serve, stream, workflow } from "../../src/promise.ts"
import { serveTest } from "../../src/testing.ts"

declare const time: string

const Tokens = stream("Tokens", z.string())
const Counts = stream<number>("Counts", { keep: 5 })
const Stop = event("Stop")
const Said = event("Said", z.string(), { repeats: true })

const Counter = actor("Counter", {
  initial: 0,
  timeout: time,
  payloads: { set: z.object({ to: z.number() }) },
  streams: [Counts],
  calls: {
    set: (self, { to }) => self.state = to,
    add: (self, amount: number) => self.state += amount,
    plan: (self): Promise<void> => self.timer(Counter, "reset").after(time).reset(),
    async reset(self) {
      await self.send(Counter, "b").add(1, { delay: time })
      await self.append(Counts, 1)
      // @ts-expect-error The stream has numbers.
      await self.append(Counts, "one")
    }
  }
})

const Chat = workflow("Chat", {
  payload: z.object({ id: z.string() }),
  key: ({ id }) => id,
  retention: time,
  labels: ({ id }) => ({ id }),
  events: [Said, Stop],
  async run(run) {
    await run.sleep("nap", "5m")
    await run.call(Counter, "a").add(1, { timeout: time })
    await run.step("say", ({ append }) => append(Tokens, "a"), { until: run.wait(Stop), timeout: time })
    await run.step("pay", () => 1, { retry: { delay: time }, undo: (paid) => paid.toFixed() })
    return (await run.wait(Said, { timeout: time, drop: (text) => text.length === 0 }))?.length ?? 0
  }
})

export const onServer = async (): Promise<number> => {
  await (await serveTest({ actors: [Counter], patience: time })).skip(time)
  await connect({ leaseTtl: time })
  const expose = [{ workflow: Chat, events: [Said] }, { actor: Counter, calls: ["add"] }]
  const app = await serve({ workflows: [Chat], expose, retention: { workflows: time } })
  await app.call(Counter, "a").reset()
  await app.emit(Chat, "a", Stop)
  // @ts-expect-error The payload is a number.
  await app.call(Counter, "a").add("one")
  // @ts-expect-error The payload is missing.
  await app.call(Counter, "a").set()
  // @ts-expect-error The event has a string.
  await app.emit(Chat, "a", Said, 1)
  for await (const { value } of app.read(Chat, "a", Tokens)) return value.length
  return await app.as("ann").call(Counter, "a").add(1, { timeout: time })
}

export const inBrowser = async (): Promise<number> => {
  const api = client<{ Chat: typeof Chat; Counter: typeof Counter; Said: typeof Said; Tokens: typeof Tokens }>("/api")
  await api.call("Counter", "a").reset()
  await api.emit("Chat", "a", "Said", "hello")
  // @ts-expect-error The payload is a number.
  await api.call("Counter", "a").add("one")
  // @ts-expect-error It is no actor.
  await api.state("Chat", "a")
  // @ts-expect-error The event has a string.
  await api.emit("Chat", "a", "Said", 1)
  for await (const { value } of api.read("Chat", "a", "Tokens")) return value.length
  return await api.execute("Chat", { id: "a" }) + await api.call("Counter", "a").set({ to: 1 })
}
