/** Each test has its own application in memory, and the mock model. */
import {
  APICallError,
  createGateway,
  getToolName,
  isToolUIPart,
  readUIMessageStream,
  simulateReadableStream,
  type UIMessageChunk
} from "ai"
import { serveTest } from "dkv/actors/testing"
import assert from "node:assert/strict"
import { once } from "node:events"
import { test, type TestContext } from "node:test"
import { format } from "node:util"
import { type Agent, Chunks, Decision, type Message } from "./agent.ts"
import { agent, authorizeAs, Chat, expose, History, Turn } from "./chat.ts"
import { mockModel, pace, type Part, usage } from "./mock.ts"
import { tools } from "./tools.ts"

// Tests use the mock, also after you have chosen a real model.
agent.model = mockModel

const failed = "The model has failed to answer. Please send your message again."

async function setUp(t: TestContext) {
  const word = t.mock.method(pace, "wait", async () => {}).mock
  const model = t.mock.method(mockModel, "doStream").mock
  const refund = t.mock.method(tools.refund, "execute", () => "Refunded.").mock
  const app = await serveTest({ actors: [Chat], workflows: [Turn], expose })
  t.after(() => app.close())
  const say = (text: string) => app.call(Chat, "ann").say(text)
  const history = async () => {
    const entries = await Array.fromAsync(app.read(Chat, "ann", History, { follow: false }))
    return entries.map(({ value }) => value)
  }
  /** The answer as `useChat` builds it from the stream. */
  const shown = async (key: string) => {
    await app.skip("1 minute")
    const stream = new ReadableStream<UIMessageChunk>({
      async start(out) {
        for await (const { value } of app.read(Turn, key, Chunks, { follow: false })) out.enqueue(value)
        out.close()
      }
    })
    return (await Array.fromAsync(readUIMessageStream<Message>({ stream, terminateOnError: true }))).at(-1)!
  }
  /** The lines of a finished answer. The history must have the same. */
  const answer = async (key: string) => {
    const lines = linesOf(await shown(key))
    assert.deepEqual(linesOf((await history()).find(({ id }) => id === key)!), lines)
    return lines
  }
  const approvals = async (key: string) =>
    (await shown(key)).parts.filter(isToolUIPart).flatMap((part) => part.approval?.id ?? [])
  /** Sends a request as the browser of `user` does. */
  const status = async (user: string | null, path: string, body?: unknown) => {
    const init = body === undefined ? {} : { method: "POST", body: JSON.stringify(body) }
    const response = await app.fetch(new Request(`http://localhost/${path}`, init), { authorize: authorizeAs(user) })
    await response.body?.cancel()
    return response.status
  }
  return { answer, app, approvals, history, model, refund, say, status, word }
}

function linesOf({ parts }: Message) {
  return parts.flatMap((part) => {
    if (isToolUIPart(part)) return `${getToolName(part)}: ${part.output ?? part.errorText ?? part.state}`
    return part.type === "text" ? part.text : part.type === "data-note" ? part.data : []
  })
}

/** Keeps expected errors out of the output of a test, and returns the log so far. */
function catchLog(t: TestContext) {
  const { mock } = t.mock.method(console, "log", () => {})
  return () => mock.calls.map((call) => format(...call.arguments)).join("\n")
}

const errorWith = (statusCode: number, responseHeaders = {}) =>
  new APICallError({ message: `status ${statusCode}`, statusCode, responseHeaders, url: "mock", requestBodyValues: {} })

/** Changes the agent for one test. */
function change(t: TestContext, fields: Partial<Agent>) {
  const before = { ...agent }
  Object.assign(agent, fields)
  t.after(() => Object.assign(agent, before))
}

const replyOf = (...chunks: Array<Part>) => async () => ({
  stream: simulateReadableStream({ chunks, initialDelayInMs: null, chunkDelayInMs: null })
})

/** The ids stand for those of a provider, which it may refuse in a later request. */
const half: Array<Part> = [
  { type: "reasoning-start", id: "r", providerMetadata: { mock: { itemId: "unfinished" } } },
  { type: "text-start", id: "t", providerMetadata: { mock: { itemId: "unfinished" } } },
  { type: "text-delta", id: "t", delta: "Half" }
]

test("the model gets the results and the failures of its tools", async (t) => {
  const { answer, model, say } = await setUp(t)
  assert.deepEqual(await answer(await say("Where are 17 and 100?")), [
    "One moment.",
    "lookup: Order 17 is on its way.",
    "lookup: There is no order 100. Check its number.",
    "Anything else?"
  ])
  assert.equal(model.callCount(), 2)
  assert.match(JSON.stringify(model.calls[1].arguments[0].prompt.at(-1)), /on its way.*no order 100/)
})

test("two approvals are open at once, and each takes its own decision", async (t) => {
  const { answer, app, approvals, refund, say } = await setUp(t)
  const key = await say("Refund 17 and 18")
  const [first, second] = await approvals(key)
  assert.equal(refund.callCount(), 0)

  await app.emit(Turn, key, Decision, { id: second, approved: true })
  await app.skip("1 hour")
  assert.equal(refund.callCount(), 1)

  await app.emit(Turn, key, Decision, { id: first, approved: false })
  assert.deepEqual(await answer(key), ["One moment.", "refund: output-denied", "refund: Refunded.", "Anything else?"])
  assert.deepEqual(refund.calls.map((call) => call.arguments[0]), [{ order: 18 }])
})

test("an approval is denied after a day", async (t) => {
  const { answer, app, say } = await setUp(t)
  const key = await say("Refund 17")
  await app.skip("25 hours")
  assert.deepEqual(await answer(key), ["One moment.", "refund: output-denied", "Anything else?"])
})

test("a tool that keeps failing has one idempotency key, and its error stays in the log", async (t) => {
  const { answer, app, approvals, refund, say } = await setUp(t)
  const log = catchLog(t)
  refund.mockImplementation(() => assert.fail("the bank is down"))
  const key = await say("Refund 17")
  await app.emit(Turn, key, Decision, { id: (await approvals(key))[0], approved: true })
  assert.equal((await answer(key))[1], "refund: The tool has failed, and may have taken effect.")
  assert.match(log(), /the bank is down/)
  assert.equal(refund.callCount(), 4)
  assert.equal(new Set(refund.calls.map((call) => call.arguments[1]!.context.idempotencyKey)).size, 1)
})

test("a stop keeps half of the answer", async (t) => {
  const { answer, say, status, word } = await setUp(t)
  word.mockImplementationOnce(async (signal) => {
    await Promise.all([once(signal!, "abort"), status("ann", "emit/Turn/ann%2F1/Stop", null)])
    signal!.throwIfAborted()
  }, 2)
  const key = await say("Count to 9")
  assert.deepEqual(await answer(key), ["1 2", "Stopped."])
})

test("after a stop, later requests name nothing that the model has not finished", async (t) => {
  const { answer, model, say, status } = await setUp(t)
  model.mockImplementationOnce(async ({ abortSignal }) => {
    const stream = new ReadableStream<Part>({
      start: (out) => half.forEach((part) => out.enqueue(part)),
      async pull(out) {
        await Promise.all([once(abortSignal!, "abort"), status("ann", "emit/Turn/ann%2F1/Stop", null)])
        out.error(abortSignal!.reason)
      }
    })
    return { stream }
  })
  assert.deepEqual(await answer(await say("Think")), ["Half", "Stopped."])
  await answer(await say("Count to 3"))
  assert.doesNotMatch(JSON.stringify(model.calls[1].arguments[0].prompt), /unfinished|reasoning/)
})

for (
  const [unified, raw, note] of [
    ["length", "max_tokens", /limit of length/],
    ["content-filter", "refusal", /refused/],
    ["stop", "pause_turn", /not finished/]
  ] as const
) {
  test(`an answer that ends with ${raw} gets a note`, async (t) => {
    const { answer, model, say } = await setUp(t)
    model.mockImplementationOnce(replyOf(...half, { type: "finish", finishReason: { unified, raw }, usage }))
    const lines = await answer(await say("Hello"))
    assert.equal(lines[0], "Half")
    assert.match(lines[1], note)
  })
}

test("a reply that ends without a reason is asked for again", async (t) => {
  const { answer, model, say } = await setUp(t)
  catchLog(t)
  model.mockImplementationOnce(replyOf(...half))
  assert.deepEqual(await answer(await say("Count to 3")), ["1 2 3"])
})

test("a tool may be a generator, and may have the SDK's needsApproval", async (t) => {
  const { answer, app, approvals, model, say } = await setUp(t)
  const lookup = {
    ...tools.lookup,
    needsApproval: ({ order }: { order: number }) => order === 18,
    async *execute() {
      yield* ["Searching.", "Found."]
    }
  }
  change(t, { tools: { lookup } })
  const key = await say("Where are 17 and 18?")
  const [id, ...others] = await approvals(key)
  assert.deepEqual([others, model.callCount()], [[], 1])
  await app.emit(Turn, key, Decision, { id, approved: false })
  assert.deepEqual(await answer(key), ["One moment.", "lookup: Found.", "lookup: output-denied", "Anything else?"])
})

test("a new message stops the open answer, and denies its approvals", async (t) => {
  const { answer, approvals, model, say } = await setUp(t)
  const first = await say("Refund 17 and 18")
  await approvals(first)
  const second = await say("Count to 3")
  assert.deepEqual(await answer(first), ["One moment.", "refund: output-denied", "refund: output-denied", "Stopped."])
  assert.deepEqual(await answer(second), ["1 2 3"])
  assert.equal(model.callCount(), 2)
})

test("a new attempt takes the half answer back", async (t) => {
  const { answer, model, say, word } = await setUp(t)
  catchLog(t)
  word.mockImplementationOnce(() => Promise.reject(errorWith(503)), 2)
  assert.deepEqual(await answer(await say("Count to 4")), ["1 2 3 4"])
  assert.equal(model.callCount(), 2)
})

test("the next attempt waits as long as a 429 asks", async (t) => {
  const { answer, app, model, say } = await setUp(t)
  catchLog(t)
  model.mockImplementationOnce(() => Promise.reject(errorWith(429, { "retry-after": "30" })))
  const key = await say("Count to 3")
  await app.skip("29 seconds")
  assert.equal(model.callCount(), 1)
  assert.deepEqual(await answer(key), ["1 2 3"])
})

for (
  const [status, headers, attemptsIn45Seconds, lines] of [
    [429, { "retry-after": "30" }, 2, []],
    [429, { "retry-after-ms": "30000", "retry-after": "1" }, 2, []],
    [429, { "retry-after": "36000" }, 1, [failed]],
    [401, {}, 1, [failed]]
  ] as const
) {
  test(`the gateway's ${status} with ${JSON.stringify(headers)} is not repeated early`, async (t) => {
    const { app, history, say } = await setUp(t)
    catchLog(t)
    const error = { type: status === 401 ? "authentication_error" : "rate_limit_exceeded", message: "no" }
    const fetch = t.mock.fn(async () => Response.json({ error }, { status, headers }))
    change(t, { model: createGateway({ apiKey: "none", fetch })("mock/model") })
    await say("Hello")
    await app.skip("45 seconds")
    assert.equal(fetch.mock.callCount(), attemptsIn45Seconds)
    assert.deepEqual((await history()).slice(1).flatMap(linesOf), lines)
  })
}

test("the chat goes on after the last attempt has failed", async (t) => {
  const { answer, model, say } = await setUp(t)
  const log = catchLog(t)
  assert.deepEqual(await answer(await say("Fail")), [failed])
  assert.match(log(), /Overloaded/)
  assert.equal(model.callCount(), 4)
  assert.deepEqual(await answer(await say("Count to 3")), ["1 2 3"])
})

test("a refused request is not repeated, and the results of tools stay", async (t) => {
  const { answer, model, say } = await setUp(t)
  catchLog(t)
  model.mockImplementationOnce(() => Promise.reject(errorWith(400)), 1)
  assert.deepEqual(await answer(await say("Where is 17?")), ["One moment.", "lookup: Order 17 is on its way.", failed])
  assert.equal(model.callCount(), 2)
})

test("the history outgrows 1 MiB, and the model gets its end", async (t) => {
  const { app, history, model, say } = await setUp(t)
  for (let turn = 1; turn <= 20; turn++) {
    await say("語".repeat(10_000))
    await app.skip("1 minute")
  }
  const messages = await history()
  assert.equal(messages.length, 40)
  assert.ok(Buffer.byteLength(JSON.stringify(messages)) > 2 ** 20)
  const roles = model.calls.at(-1)!.arguments[0].prompt.map(({ role }) => role)
  assert.deepEqual([roles.length, roles[1], roles.at(-1)], [10, "user", "user"])
})

test("users reach only their own chat", async (t) => {
  const { approvals, say, status } = await setUp(t)
  await approvals(await say("Refund 17"))
  const requests: Array<[path: string, body?: unknown]> = [
    ["stream/Turn/ann%2F1/Chunks"],
    ["emit/Turn/ann%2F1/Decision", { id: "1.1", approved: true }],
    ["call/Chat/ann/say", "Hello"]
  ]
  for (const [path, body] of requests) {
    assert.equal(await status(null, path, body), 401)
    assert.equal(await status("bob", path, body), 403)
    assert.ok(await status("ann", path, body) < 300)
  }
  assert.equal(await status("ann", "start/Turn", { user: "ann", number: 9, messages: [] }), 403)
  assert.equal(await status("ann", "call/Chat/ann/addAnswer", {}), 404)
})
