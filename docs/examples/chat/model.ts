/** Mocks of a language model and of its tools. Put your own here. */
import { setTimeout } from "node:timers/promises"

export type Line = { role: "user" | "assistant" | "tool"; text: string }
export type ToolCall = { name: keyof typeof tools; input: string }

/** A step may run again after a crash. A real shop refunds once for each idempotency key. */
export const tools = {
  lookup: { needsApproval: false, run: async (order: string) => `The parcel of ${order} has left the warehouse.` },
  refund: { needsApproval: true, run: async (order: string, _idempotencyKey: string) => `Refunded ${order}.` }
}

export const model = {
  /** Gives tokens, and then at most one call of a tool. Throws when the signal is aborted. */
  async *reply(lines: ReadonlyArray<Line>, signal: AbortSignal): AsyncGenerator<string | ToolCall> {
    const { call, text } = script(lines.at(-1)!)
    for (const token of text.split(/(?= )/)) {
      await model.think(signal)
      yield token
    }
    if (call !== undefined) yield call
  },

  /** The time for one token. */
  think: (signal: AbortSignal): Promise<void> => setTimeout(60, undefined, { signal })
}

function script({ role, text }: Line): { text: string; call?: ToolCall } {
  if (role === "tool") return { text: `${text} Anything else?` }
  const input = /order \d+/i.exec(text)?.[0]
  if (input) return { text: "One moment.", call: { name: /refund/i.test(text) ? "refund" : "lookup", input } }
  const count = /count to (\d{1,3})/i.exec(text)?.[1]
  if (count) return { text: Array.from({ length: Number(count) }, (_, index) => index + 1).join(" ") }
  return { text: `I am a mock. Try "Where is order 17?", "Refund order 17" or "Count to 200".` }
}
