/** A model that needs no account. It knows "Count to 50", "Where is order 17?", "Refund 17 and 18" and "Fail". */
import { APICallError } from "ai"
import { MockLanguageModelV4 } from "ai/test"
import { setTimeout } from "node:timers/promises"

type Request = Parameters<MockLanguageModelV4["doStream"]>[0]
type Response = Awaited<ReturnType<MockLanguageModelV4["doStream"]>>
export type Part = Response["stream"] extends ReadableStream<infer P> ? P : never

export const usage = {
  inputTokens: { total: 0, noCache: 0, cacheRead: 0, cacheWrite: 0 },
  outputTokens: { total: 0, text: 0, reasoning: 0 }
}

/** The time before each word. Tests replace it. */
export const pace = { wait: (signal?: AbortSignal): Promise<void> => setTimeout(50, undefined, { signal }) }

export const mockModel = new MockLanguageModelV4({
  async doGenerate(request) {
    const { calls, finishReason, text } = replyTo(request)
    return { content: [{ type: "text", text }, ...calls], finishReason, usage, warnings: [] }
  },
  async doStream(request) {
    const parts = streamReply(request)
    const stream = new ReadableStream<Part>({
      async pull(out) {
        const { done, value } = await parts.next()
        if (done) out.close()
        else out.enqueue(value)
      }
    })
    return { stream }
  }
})

async function* streamReply(request: Request): AsyncGenerator<Part> {
  const { calls, fails, finishReason, text } = replyTo(request)
  yield { type: "text-start", id: "text" }
  for (const delta of text.split(/(?= )/)) {
    await pace.wait(request.abortSignal)
    yield { type: "text-delta", id: "text", delta }
  }
  if (fails) throw new APICallError({ message: "Overloaded", statusCode: 503, url: "mock", requestBodyValues: {} })
  yield { type: "text-end", id: "text" }
  yield* calls
  yield { type: "finish", finishReason, usage }
}

function replyTo({ prompt }: Request) {
  const { fails, orders = [], text, toolName = "" } = plan(prompt.at(-1)!)
  const calls = orders.map((order) =>
    ({ type: "tool-call", toolCallId: crypto.randomUUID(), toolName, input: JSON.stringify({ order }) }) as const
  )
  const finishReason = { unified: calls.length > 0 ? "tool-calls" : "stop", raw: undefined } as const
  return { calls, fails, finishReason, text }
}

function plan(last: Request["prompt"][number]) {
  if (last.role !== "user") return { text: "Anything else?" }
  const said = last.content.map((part) => part.type === "text" ? part.text : "").join("")
  const numbers = (said.match(/\d{1,4}/g) ?? []).map(Number)
  if (/^count/i.test(said)) return { text: Array.from({ length: numbers[0] ?? 10 }, (_, at) => at + 1).join(" ") }
  if (/^where/i.test(said)) return { text: "One moment.", toolName: "lookup", orders: numbers }
  if (/^refund/i.test(said)) return { text: "One moment.", toolName: "refund", orders: numbers }
  if (/^fail/i.test(said)) return { text: "This answer breaks off", fails: true }
  return { text: `You said: ${said}` }
}
