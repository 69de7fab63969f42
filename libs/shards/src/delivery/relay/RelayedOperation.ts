/** The part of an external request that needs the code of the program, and its form in the store. */
import type { Client } from "@dkv/client"
import { type Effect, Option, Schema } from "effect"
import type { Catalog } from "./Catalog.ts"
import { Problem } from "./Problem.ts"

const { Array: List, Finite, Int, Literals, optional, String, Struct, Unknown } = Schema

export const RelayedOperation = Struct({
  /** `state` migrates a stored state. `check` validates an event, and does not send it. */
  kind: Literals(["call", "send", "state", "start", "emit", "check"]),
  /** The name of the actor or the workflow. */
  type: String,
  /** The id of the actor, or the key of the run. */
  id: String,
  /** The call or the event. */
  name: optional(String),
  payload: optional(Unknown),
  idempotencyKey: optional(String),
  /** The options of a start. Only a runner whose catalog has `ifExists` gets them. */
  ifExists: optional(Literals(["rerun", "replace"])),
  event: optional(Struct({ name: String, value: optional(Unknown), prepared: optional(Unknown) })),
  /** Within one process: it only reads the payload, and returns `Prepared`. */
  isPreview: optional(Schema.Boolean),
  /** Within one process: the `Prepared` that `authorize` has allowed. It takes the place of the payload. */
  prepared: optional(Unknown),
  caller: optional(String),
  traceparent: optional(String),
  tracestate: optional(String),
  isLocalParent: optional(Schema.Boolean),
  delayMillis: optional(Finite),
  timeoutMillis: Finite
})

export type RelayedOperation = typeof RelayedOperation.Type

/** A payload that has been read, with the defaults that its schema has generated. */
export interface Prepared {
  /** What is sent. */
  readonly input: unknown
  /** The same, as it is stored. */
  readonly json: unknown
  /** What the handler or the run gets for it. */
  readonly value: unknown
  /** The key of the run, for a start. */
  readonly key?: string
}

export const preparedOf = ({ prepared }: RelayedOperation): Prepared | undefined => prepared as Prepared | undefined

/** One layer of `Actors.expose`, in this process or in a runner. */
export interface Provider {
  readonly catalog: Catalog
  readonly perform: (operation: RelayedOperation) => Effect.Effect<unknown, Problem>
  /** Only a member has it. */
  readonly link?: Shortcut | undefined
}

/** The way to a runner over its link. */
export interface Shortcut {
  readonly isOpen: () => boolean
  /** Asks the runner to open it, unless that was done a short time ago. */
  readonly invite: () => void
  /** May return `declined`. With `isStandIn`, the call is for an actor whose sends go to another runner. */
  readonly perform: (operation: RelayedOperation, isStandIn: boolean) => Effect.Effect<unknown, Problem>
}

/** A link has not taken a request, and nothing has taken effect. */
export const declined: unique symbol = Symbol("declined")

const Request = Struct({ from: String, number: Int, operation: RelayedOperation })
export const Reply = Struct({ number: Int, value: optional(Unknown), problem: optional(Problem) })

export type Request = typeof Request.Type
export type Reply = typeof Reply.Type

/** Its result is undefined if the value does not fit, as after a write by hand. */
export const readerOf = <A>(schema: Schema.Codec<A, unknown>): (stored: Client.KeyValue) => A | undefined => {
  const decode = Schema.decodeUnknownOption(Schema.fromJsonString(schema))
  return ({ value }) => Option.getOrUndefined(decode(Buffer.from(value).toString()))
}

export const readRequests = readerOf(List(Request))
export const readReplies = readerOf(List(Reply))
