/** The chat: an actor for each user, and a run for each answer. */
import { actor, type Authorize, stream, workflow } from "dkv/actors/promise"
import { z } from "zod"
import { Chunks, Decision, type Message, runAgent, Stop } from "./agent.ts"
import { model } from "./model.ts"
import { needApproval, tools } from "./tools.ts"

const recentCharactersMax = 100_000

export const agent = { model, tools, needApproval, instructions: "You help the customers of a shop with their orders." }

/** All messages of a chat. A state holds at most 1 MiB, but a stream has no such limit. */
export const History = stream<Message>("History")

export const Chat = actor("Chat", {
  // `recent` is what the model gets. `openTurn` is the key of the run that answers now.
  initial: { recent: [] as Array<Message>, turnCount: 0, openTurn: null as string | null },
  payloads: { say: z.string().trim().min(1).max(10_000) },
  calls: {
    /** Stores the message and starts its run, in one commit. Returns the key of that run. */
    async say(self, text): Promise<string> {
      const { state } = self
      // Another tab may still wait for an answer.
      if (state.openTurn !== null) await self.emit(Turn, state.openTurn, Stop)
      const number = ++state.turnCount
      const message: Message = { id: String(number), role: "user", parts: [{ type: "text", text }] }
      await self.append(History, message)
      state.recent = newest([...state.recent, message])
      state.openTurn = await self.start(Turn, { user: self.id, number, messages: state.recent })
      return state.openTurn
    },
    async addAnswer(self, answer: Message) {
      await self.append(History, answer)
      self.state.recent = newest([...self.state.recent, answer])
      if (self.state.openTurn === answer.id) self.state.openTurn = null
    }
  }
})

export const Turn = workflow("Turn", {
  payload: z.object({ user: z.string(), number: z.number(), messages: z.array(z.custom<Message>()) }),
  key: ({ number, user }) => `${user}/${number}`,
  labels: ({ user }) => ({ user }),
  streams: [Chunks],
  onInterrupt: "undo", // Its catch blocks are for a failed model or tool, and not for a cancel.
  async run(run, { messages, user }): Promise<void> {
    const answer = await runAgent(run, agent, user, messages)
    await run.call(Chat, user).addAnswer(answer)
  }
})

export const expose = [{ actor: Chat, calls: ["say"] }, { workflow: Turn, events: [Decision, Stop] }]

/** Users reach only their own chat and runs. They start no run, because its payload could have a made-up history. */
export const authorizeAs = (user: string | null): Authorize => ({ action, id }) => {
  if (user === null) return new Response("You are logged out. Reload the page, and log in.", { status: 401 })
  return ["call", "emit", "stream"].includes(action) && id.split("/")[0] === user && user
}

/** Drops the oldest messages until the rest fits, and begins with one of the user. */
function newest(messages: Array<Message>): Array<Message> {
  let characters = 0
  const lastDropped = messages.findLastIndex((one) => (characters += JSON.stringify(one).length) > recentCharactersMax)
  const first = messages.findIndex((one, at) => at > lastDropped && one.role === "user")
  return first === -1 ? [] : messages.slice(first)
}
