/**
 * A _link_ carries external requests in memory. It is a tunnel that a runner has opened to a member, with lines of JSON:
 *
 * 1. The member invites the runner: it writes an empty list into the runner's key of requests. An older runner ignores that.
 * 2. The runner opens a tunnel to each of its endpoints, and sends `Hello`.
 * 3. Both send one frame for each turn of their event loop. The runner answers an empty frame with one of its own.
 *
 * Only the member ends a link in order, when it has all replies. A request is sent once, and a link that breaks leaves its outcome
 * unknown.
 */
import { Schema } from "effect"
import { RelayedOperation, Reply } from "./RelayedOperation.ts"

const { Array: List, Boolean, Finite, Int, Literal, optional, String, Struct } = Schema

export const Hello = Struct({ version: Literal(1), prefix: String, id: String, leaseMillis: Finite })

const Request = Struct({
  number: Int,
  operation: RelayedOperation,
  /**
   * Sends to this actor go to another runner. So this one takes the call only if the inbox of the actor is empty at this revision
   * or a later one. Otherwise the call could overtake a send.
   */
  after: optional(Int)
})

export const Requests = Struct({ items: List(Request) })

/** With `isDeclined` nothing has taken effect, and the member uses the store. */
const Answer = Struct({ ...Reply.fields, isDeclined: optional(Boolean) })

/** A runner that stops still answers what the member has sent. */
export const Answers = Struct({ isStopping: optional(Boolean), items: List(Answer) })

export type Hello = typeof Hello.Type
export type Request = typeof Request.Type
export type Answer = typeof Answer.Type
export type Answers = typeof Answers.Type
