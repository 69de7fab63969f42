/** Each test has its own application in memory. The last one adds crashes and network faults. */
import type { Application } from "dkv/actors/promise"
import { simulate } from "dkv/actors/simulation"
import { serveTest } from "dkv/actors/testing"
import assert from "node:assert/strict"
import { once } from "node:events"
import { test, type TestContext } from "node:test"
import { Chat, Decision, Message, program, Stop, Transcript } from "./chat.ts"
import { model, tools } from "./model.ts"

/** The transcript as the page shows it: a row for each step, with its last attempt. */
async function rowsOf(app: Pick<Application, "read">, chat: string) {
  const rows = new Map<string, { kind: string; id?: string; text: string; attempt: string | undefined }>()
  for await (const { attempt, position, step, value } of app.read(Chat, chat, Transcript, { follow: false })) {
    const row = rows.get(step ?? position)
    if (row !== undefined && row.attempt === attempt) row.text += value.text
    else rows.set(step ?? position, { ...value, attempt })
  }
  return [...rows.values()]
}

async function setUp(t: TestContext) {
  const think = t.mock.method(model, "think", async () => {}).mock
  const refund = t.mock.method(tools.refund, "run").mock
  const app = await serveTest({ ...program })
  t.after(() => app.close())
  await app.start(Chat, { id: "c" })
  const say = (id: string, text: string) => app.emit(Chat, "c", Message, { id, text }, { idempotencyKey: id })
  const rows = () => app.skip("1 minute").then(() => rowsOf(app, "c"))
  const texts = async () => (await rows()).map(({ text }) => text)
  return { app, refund, rows, say, texts, think }
}

test("a stop keeps half of the answer, and a late click does not stop the next one", async (t) => {
  const { app, say, texts, think } = await setUp(t)
  const hangs = Promise.withResolvers<void>()
  think.mockImplementationOnce(async (signal) => {
    hangs.resolve()
    await once(signal, "abort")
    signal.throwIfAborted()
  }, 2)
  think.mockImplementationOnce(() => app.emit(Chat, "c", Stop, { id: "1" }), 4)
  await say("1", "Count to 9")
  await hangs.promise
  await say("2", "Count to 3")
  await app.emit(Chat, "c", Stop, { id: "1" })
  await app.emit(Chat, "c", Stop, { id: "1" })
  assert.deepEqual(await texts(), ["Count to 9", "1 2", "stopped", "Count to 3", "1 2 3", "done"])
})

test("each refund needs its own approval", async (t) => {
  const { app, refund, rows, say, texts } = await setUp(t)
  await say("1", "Refund order 17")
  await say("2", "Refund order 18")
  const click = { id: (await rows()).at(-1)!.id!, approved: true }
  assert.equal(refund.callCount(), 0)

  await app.emit(Chat, "c", Decision, click)
  await app.emit(Chat, "c", Decision, click)
  await app.skip("25 hours")
  assert.deepEqual(refund.calls.map((call) => call.arguments[0]), ["order 17"])
  assert.deepEqual((await texts()).slice(-2), ["The refund was not approved. Anything else?", "done"])
})

test("a stop ends the wait for an approval", async (t) => {
  const { app, say, texts } = await setUp(t)
  await say("1", "Refund order 17")
  await app.skip("1 hour")
  await app.emit(Chat, "c", Stop, { id: "1" })
  assert.deepEqual((await texts()).slice(-2), ["refund order 17", "stopped"])
})

test("the conversation goes on after the model was down", async (t) => {
  const { say, texts, think } = await setUp(t)
  think.mockImplementation(() => Promise.reject(new Error("the model is down")))
  await say("1", "Hello")
  assert.deepEqual(await texts(), ["Hello", "failed"])

  think.mockImplementation(async () => {})
  await say("2", "Count to 3")
  assert.deepEqual((await texts()).slice(-2), ["1 2 3", "done"])
})

test("the journal and the prompt stay small in a long conversation", async (t) => {
  const { app, say, texts } = await setUp(t)
  const reply = t.mock.method(model, "reply").mock
  for (let turn = 0; turn < 30; turn++) await say(String(turn), "Where is order 17?")
  assert.equal((await texts()).filter((text) => text === "done").length, 30)
  assert.equal(reply.calls.at(-1)!.arguments[0].length, 44)
  assert.ok((await app.workflows.show(Chat, "c")).steps.length <= 2)
})

test("under faults, each message gets one whole answer, in order", async (t) => {
  const think = t.mock.method(model, "think").mock
  const questions = ["Count to 5", "Count to 2", "Count to 3"]
  await simulate((world) => {
    think.mockImplementation(() => world.delay(500))
    return {
      workflows: [Chat],
      setup: (app) => app.start(Chat, { id: "c" }),
      // All callers repeat the same messages.
      async load(app) {
        for (const text of questions) {
          await app.emit(Chat, "c", Message, { id: text, text }, { idempotencyKey: text })
          await app.emit(Chat, "c", Stop, { id: "an earlier message" })
          await world.delay(1000)
        }
      },
      async eventually(app) {
        const answers = (await rowsOf(app, "c")).filter(({ kind }) => kind !== "message").map(({ text }) => text)
        assert.deepEqual(answers, ["1 2 3 4 5", "done", "1 2", "done", "1 2 3", "done"])
      }
    }
  }, { seeds: 3, duration: "5 seconds" })
})
