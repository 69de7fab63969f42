/**
 * The glue between the AI SDK and dkv: the loop of an agent, with a step for each call of the model or of a tool.
 * The run appends the SDK's chunks to a stream, which `useChat` follows. It builds the same message for the history.
 */
import {
  convertToModelMessages,
  type DynamicToolUIPart,
  type FinishReason,
  getToolName,
  isToolUIPart,
  type LanguageModel,
  readUIMessageStream,
  streamText,
  type ToolSet,
  type ToolUIPart,
  toUIMessageStream,
  type UIMessage,
  type UIMessageChunk
} from "ai"
import { event, Failure, stream, type WorkflowRun } from "dkv/actors/promise"
import { z } from "zod"
import { toStepError } from "./errors.ts"

const roundsMax = 10
// A user waits for the answer, so a longer `Retry-After` ends it.
const waitSecondsMax = 60
const retry = { attempts: 4, delay: "500 millis", then: "fail" } as const

export const Chunks = stream<UIMessageChunk>("Chunks")
export const Stop = event("Stop")
export const Decision = event("Decision", z.object({ id: z.string().max(100), approved: z.boolean() }), {
  repeats: true
})

/** A note tells the user why an answer has ended early. The model does not get it. */
export type Message = UIMessage<unknown, { note: string }>
export type ToolContext = { user: string; idempotencyKey: string }
export type Agent = { model: LanguageModel; instructions: string; tools: ToolSet; needApproval: Array<string> }

type Part = Message["parts"][number]
type Call = Extract<ToolUIPart | DynamicToolUIPart, { state: "input-available" }>
type Finish = { finishReason: FinishReason; rawFinishReason: string | undefined }
type Outcome = { output: unknown } | { errorText: string }
type Task = Agent & { run: WorkflowRun; user: string; messages: Array<Message>; stopped: Promise<"stopped"> }

/** Answers the last of `messages`. After a stop or an error of the model, the answer ends with a note. */
export async function runAgent(run: WorkflowRun, agent: Agent, user: string, messages: Array<Message>) {
  const answer: Message = { id: run.key, role: "assistant", parts: [] }
  const stopped = run.wait(Stop).then(() => "stopped" as const)
  await run.append(Chunks, { type: "start", messageId: answer.id })
  const note = await loop({ ...agent, run, user, messages: [...messages, answer], stopped }, answer.parts)
  if (note !== undefined) {
    answer.parts.push({ type: "data-note", data: note })
    await run.append(Chunks, { type: "data-note", data: note })
  }
  await run.append(Chunks, { type: "finish" })
  return answer
}

/** Asks the model and runs its tools, until it calls none. Adds their output to `parts`, and returns a note if any. */
async function loop(task: Task, parts: Array<Part>): Promise<string | undefined> {
  const { run } = task
  for (let round = 1; round <= roundsMax; round++) {
    await run.append(Chunks, { type: "start-step" })
    const reply = await askModel(task).catch((error: unknown) => {
      // The error of a provider may name your account, so only the log gets it.
      run.log.error("the model has failed", error)
      return "failed" as const
    })
    if (reply === undefined || reply === "failed") {
      await run.append(Chunks, { type: "reset-step" })
      return reply === "failed" ? "The model has failed to answer. Please send your message again." : "Stopped."
    }
    parts.push({ type: "step-start" })
    if (reply.note !== undefined) {
      parts.push(...textOf(reply.parts))
      return reply.note
    }
    const results = reply.parts.map((part, at) => isOpenCall(part) ? callTool(task, part, `${round}.${at}`) : part)
    parts.push(...await Promise.all(results))
    if (!reply.parts.some((part) => isToolUIPart(part) && !part.providerExecuted)) return undefined
  }
  return `The model has used tools ${roundsMax} times without an answer. Please ask for less at once.`
}

/** One request to the model. If the reply is not whole, it has a note. After a stop, it may be undefined. */
function askModel({ instructions, messages, model, run, stopped, tools }: Task) {
  return run.step("model", async ({ append, signal }) => {
    // Takes back what an earlier attempt has shown since "start-step".
    await append(Chunks, { type: "reset-step" })
    const result = streamText({
      model,
      instructions,
      messages: await convertToModelMessages(messages, { tools, ignoreIncompleteToolCalls: true }),
      tools: withoutExecute(tools),
      abortSignal: signal,
      maxRetries: 0, // The step has the retries.
      onError: () => {} // The step logs the errors.
    })
    let finish: Finish = { finishReason: "other", rawFinishReason: undefined }
    const checked = result.stream.pipeThrough(tap((part) => {
      if (part.type === "error") throw part.error
      if (part.type === "finish") finish = part
    }))
    const shown = toUIMessageStream({ stream: checked, sendStart: false, sendFinish: false })
      .pipeThrough(tap((chunk) => chunk.type === "start-step" ? undefined : append(Chunks, chunk)))
    let parts: Array<Part> = []
    try {
      for await (const message of readUIMessageStream<Message>({ stream: shown, terminateOnError: true })) {
        parts = message.parts.filter((part) => part.type !== "step-start")
      }
    } catch (error) {
      if (!signal.aborted) throw toStepError(error, waitSecondsMax)
    }
    return { parts, note: signal.aborted ? "Stopped." : noteOf(finish) }
  }, { until: stopped, retry })
}

/** Why a reply is not whole, if it is not. It throws if the connection has ended early, so the step is tried again. */
function noteOf({ finishReason, rawFinishReason }: Finish): string | undefined {
  if (finishReason === "length") return "The answer has reached its limit of length."
  if (finishReason === "content-filter") return "The model has refused to answer."
  // The SDK reports Anthropic's pause of a long turn as a normal end.
  const isPaused = rawFinishReason === "pause_turn"
  if (!isPaused && (finishReason === "stop" || finishReason === "tool-calls")) return undefined
  if (!isPaused && (finishReason !== "other" || rawFinishReason === undefined)) {
    throw new Error(`the reply of the model has broken off: ${rawFinishReason ?? finishReason}`)
  }
  return "The model has not finished its answer. Please ask it to continue."
}

/**
 * What the history keeps of a reply that is not whole. Its reasoning, its calls and its metadata name items that the
 * provider may not have stored. The provider would then refuse each later request of the chat.
 */
function textOf(parts: Array<Part>): Array<Part> {
  return parts.flatMap((part) =>
    part.type === "text" && part.text.trim() !== "" ? { type: "text", text: part.text } : []
  )
}

/** Runs a tool, after its approval if it needs one. Returns the call with its outcome. */
async function callTool(task: Task, call: Call, id: string): Promise<Part> {
  const { run } = task
  const { toolCallId } = call
  const name = getToolName(call)
  if (await needsApproval(task, call, id) && !await approve(task, call, id)) {
    await run.append(Chunks, { type: "tool-output-denied", toolCallId })
    return { ...call, state: "output-denied", approval: { id, approved: false } }
  }
  // This step has no `until`, because a payment that has begun must end.
  const outcome = await run.step(`${name} ${id}`, ({ key, signal }) => execute(task, call, key, signal), { retry })
    .catch((error: unknown) => {
      run.log.error(`the tool ${name} has failed`, error)
      return { errorText: "The tool has failed, and may have taken effect." }
    })
  if ("errorText" in outcome) {
    await run.append(Chunks, { type: "tool-output-error", toolCallId, ...outcome })
    return { ...call, state: "output-error", ...outcome }
  }
  await run.append(Chunks, { type: "tool-output-available", toolCallId, ...outcome })
  return { ...call, state: "output-available", ...outcome }
}

/** One attempt of a tool. Only the message of its own `Failure` is meant for the model and the user. */
async function execute(task: Task, call: Call, key: string, abortSignal: AbortSignal): Promise<Outcome> {
  const tool = task.tools[getToolName(call)]
  if (tool.execute === undefined) return { errorText: "The tool has not run, because it has no `execute`." }
  try {
    let output: unknown = await tool.execute(call.input, { ...await optionsOf(task, call, key), abortSignal })
    // The last value of a generator is its output.
    if (Symbol.asyncIterator in Object(output)) {
      output = (await Array.fromAsync(output as AsyncIterable<unknown>)).at(-1)
    }
    return { output: output ?? null }
  } catch (error) {
    if (error instanceof Failure) return { errorText: error.message }
    throw error
  }
}

async function optionsOf({ messages, user }: Task, { toolCallId }: Call, idempotencyKey: string) {
  const context: ToolContext = { user, idempotencyKey }
  return { toolCallId, context, messages: await convertToModelMessages(messages) }
}

/** The list `needApproval` and the SDK's option `needsApproval` both count. If its function fails, the user decides. */
async function needsApproval(task: Task, call: Call, id: string): Promise<boolean> {
  const name = getToolName(call)
  const own = task.tools[name].needsApproval
  if (task.needApproval.includes(name)) return true
  if (typeof own !== "function") return own === true
  return await task.run.step(
    `check ${name} ${id}`,
    async ({ key }) => own(call.input, await optionsOf(task, call, key)),
    { retry }
  )
    .catch(() => true)
}

/** A stop, or a day without a decision, counts as a denial. */
async function approve({ run, stopped }: Task, { toolCallId }: Call, id: string): Promise<boolean> {
  await run.append(Chunks, { type: "tool-approval-request", approvalId: id, toolCallId })
  // With `match`, each of several open approvals takes only its own decision.
  const decision = run.wait(Decision, { timeout: "1 day", match: (click) => click.id === id })
  const outcome = await Promise.race([stopped, decision])
  const approved = outcome !== "stopped" && outcome?.approved === true
  await run.append(Chunks, { type: "tool-approval-response", approvalId: id, approved })
  return approved
}

function isOpenCall(part: Part): part is Call {
  return isToolUIPart(part) && part.state === "input-available" && !part.providerExecuted
}

/** The SDK would run the tools within the step of the model, and end that step to ask for an approval. */
function withoutExecute(tools: ToolSet) {
  return Object.fromEntries(
    Object.entries(tools).map(([name, tool]) => [name, { ...tool, execute: undefined, needsApproval: undefined }])
  ) as ToolSet
}

/** Calls `use` with each chunk of a stream, and passes the chunk on. */
function tap<Chunk>(use: (chunk: Chunk) => unknown) {
  return new TransformStream<Chunk, Chunk>({
    async transform(chunk, out) {
      await use(chunk)
      out.enqueue(chunk)
    }
  })
}
