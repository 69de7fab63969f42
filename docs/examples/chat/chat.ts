/** The whole agent: one run for each conversation. This file has no server, so it fits into any web application. */
import { event, stream, workflow, type WorkflowRun } from "dkv/actors/promise"
import { z } from "zod"
import { type Line, model, type ToolCall, tools } from "./model.ts"

const linesMax = 40
const toolCallsMax = 8

const Id = z.string().min(1).max(128)
const History = z.array(z.object({ role: z.enum(["user", "assistant", "tool"]), text: z.string() })).max(linesMax)

export const Message = event("Message", z.object({ id: Id, text: z.string().min(1).max(2000) }), { repeats: true })
// A click names its message or its approval. So a late or a double click cannot affect the next one.
export const Stop = event("Stop", z.object({ id: Id }), { repeats: true })
export const Decision = event("Decision", z.object({ id: Id, approved: z.boolean() }), { repeats: true })

type Outcome = "done" | "stopped" | "failed"

export type Entry =
  | { kind: "message" | "approval"; id: string; text: string }
  | { kind: "token" | "tool"; text: string }
  | { kind: "end"; text: Outcome }

/** All that the page shows. */
export const Transcript = stream<Entry>("Transcript", { keep: 10_000 })

export const Chat = workflow("Chat", {
  payload: z.object({ id: Id, history: History.default([]) }),
  key: ({ id }) => id,
  streams: [Transcript],
  onInterrupt: "undo", // Its catch is for a failed answer, and not for a cancel.
  async run(run, { history, id }): Promise<void> {
    const message = await run.wait(Message) // Further messages stay unread until their turn.
    await run.append(Transcript, { kind: "message", ...message })
    const lines: Array<Line> = [...history, { role: "user", text: message.text }]
    const stopped = run.wait(Stop, { drop: (click) => click.id !== message.id }).then(() => "stopped" as const)
    const outcome = await answer(run, lines, stopped).catch((error): Outcome => {
      run.log.warn("the answer has failed", error)
      return "failed"
    })
    await run.append(Transcript, { kind: "end", text: outcome })
    // Each message begins with an empty journal, so the conversation can last for ever.
    await run.continueWith({ id, history: lines.slice(-linesMax) })
  }
})

export const program = { workflows: [Chat], expose: [{ workflow: Chat, events: [Message, Stop, Decision] }] }

/** Asks the model, and runs the tools that it calls, until it calls none. Adds all their output to `lines`. */
async function answer(run: WorkflowRun, lines: Array<Line>, stopped: Promise<"stopped">): Promise<Outcome> {
  for (let calls = 0; calls < toolCallsMax; calls++) {
    const reply = await ask(run, lines, stopped)
    if (reply === undefined) return "stopped"
    lines.push({ role: "assistant", text: reply.text })
    if (reply.isStopped) return "stopped"
    if (reply.call === undefined) return "done"

    const { input, name } = reply.call
    const decision = tools[name].needsApproval ? await approve(run, reply.call, stopped) : "approved"
    if (decision === "stopped") return "stopped"
    // This step has no `until`, because a refund that has begun must end.
    const text = decision === "approved"
      ? await run.step(name, ({ key }) => tools[name].run(input, key))
      : `The ${name} was not approved.`
    lines.push({ role: "tool", text })
    await run.append(Transcript, { kind: "tool", text })
  }
  throw new Error(`the model has called ${toolCallsMax} tools without an answer`)
}

/** One request to the model. After a stop, the result has the text so far, or is undefined. */
function ask(run: WorkflowRun, lines: Array<Line>, stopped: Promise<unknown>) {
  return run.step("model", async ({ append, signal }) => {
    let text = ""
    let call: ToolCall | undefined
    try {
      for await (const part of model.reply(lines, signal)) {
        if (typeof part === "string") {
          text += part
          await append(Transcript, { kind: "token", text: part })
        } else call = part
      }
    } catch (error) {
      if (!signal.aborted) throw error
    }
    return { text, call, isStopped: signal.aborted }
  }, { until: stopped, interruptible: true, retry: { attempts: 8, then: "fail" } })
}

async function approve(run: WorkflowRun, { input, name }: ToolCall, stopped: Promise<"stopped">): Promise<string> {
  const id = await run.uuid()
  await run.append(Transcript, { kind: "approval", id, text: `${name} ${input}` })
  const decision = run.wait(Decision, { timeout: "1 day", drop: (click) => click.id !== id })
  return await Promise.race([stopped, decision.then((click) => click?.approved ? "approved" : "denied")])
}
