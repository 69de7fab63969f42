/** What becomes of a sent message whose handler throws, over days. */
import { MessageRepairs } from "@dkv/runtime/internal/admin"
import { expect, it } from "vitest"
import { actor, Failure } from "../../src/promise.ts"
import { open, operatorOf } from "./Programs.ts"

const start = async () => {
  const outside = { error: undefined as Error | undefined, attempts: 0 }
  const Log = actor("Log", {
    initial: [] as Array<string>,
    calls: {
      note: (self, line: string) => void self.state.push(line),
      risk(self) {
        outside.attempts++
        if (outside.error !== undefined) throw outside.error
        self.state.push("risk")
      },
      repeat: (self): Promise<void> => self.timer(Log, "tick").every("1 hour").risk()
    }
  })
  const operator = operatorOf()
  const app = await open({ actors: [Log], layer: operator.layer })
  return { ...operator, app, outside, send: app.send(Log, "a"), lines: () => app.state(Log, "a") }
}

it("a message is tried for a day, and then holds its inbox", async () => {
  const { app, failed, lines, outside, send } = await start()
  outside.error = new Error("503")
  await send.risk()
  await send.note("next")
  await app.skip("23 hours")
  outside.error = undefined
  await app.skip("2 minutes")
  expect(await lines()).toEqual(["risk", "next"])
  outside.error = new Error("503")
  await send.risk()
  await send.note("last")
  await app.skip("25 hours")
  outside.error = undefined
  await app.skip("40 days")
  expect([await lines(), await failed()]).toEqual([["risk", "next"], []])
})

it("a message that ends in a Failure stays listed, and an operator's retry runs it once, also with a key", async () => {
  const { app, failed, lines, outside, repair, send } = await start()
  outside.error = new Failure("closed")
  for (const _ of [1, 2]) await send.risk(undefined, { idempotencyKey: "k" })
  await send.note("next")
  await app.skip("1 hour")
  expect(await failed()).toMatchObject([{ name: "risk", defect: { name: "Failure", message: "closed" } }])
  await repair((store) => MessageRepairs.retryAll(store, {}))
  await app.skip("400 days")
  expect([outside.attempts, (await failed()).length]).toEqual([2, 1])
  outside.error = undefined
  await repair((store) => MessageRepairs.retryAll(store, {}))
  await send.risk(undefined, { idempotencyKey: "k" })
  await app.skip("1 hour")
  expect([await lines(), await failed()]).toEqual([["next", "risk"], []])
})

it.each([new Error("503"), new Failure("no")])(
  "the ticks that end with %s are one entry, and delay neither the next tick nor the inbox",
  async (error) => {
    const { app, failed, lines, outside, send } = await start()
    outside.error = error
    await send.repeat()
    await app.skip("90 minutes")
    await send.note("next")
    await app.skip("149.99 minutes")
    expect(await lines()).toEqual(["next"])
    outside.error = undefined
    await app.skip("1 second")
    expect([await lines(), await failed()]).toMatchObject([["next", "risk"], [{ name: "risk", ticks: 3 }]])
    outside.error = error
    await app.skip("119.9 minutes")
    expect(await failed()).toMatchObject([{ ticks: 4 }])
  }
)
