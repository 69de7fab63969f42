/** Parses an HTTP request by the routes for external calls. */
import { Effect, Option, Predicate, Result } from "effect"
import { isUtf8 } from "node:buffer"
import * as Limits from "@dkv/shards/base/Limits"
import { millisOf } from "@dkv/shards/base/time/Durations"
import type * as Spans from "@dkv/shards/base/Spans"
import type { RelayedOperation, Prepared } from "@dkv/shards/delivery/relay/RelayedOperation"
import type { Row } from "@dkv/workflows/journal/Format"
import * as Problem from "@dkv/shards/delivery/relay/Problem"
import * as HttpValues from "./HttpValues.ts"
import type { ReadOptions } from "@dkv/shards/streams/Reader"

export interface Route {
  readonly method: "GET" | "POST"
  /** Those after the name of the route. */
  readonly segments: ReadonlyArray<string>
  /** Its parameter in the query. */
  readonly time?: "timeout" | "delay"
}

const table = {
  call: { method: "POST", segments: ["ACTOR", "ID", "CALL"], time: "timeout" },
  send: { method: "POST", segments: ["ACTOR", "ID", "CALL"], time: "delay" },
  state: { method: "GET", segments: ["ACTOR", "ID"] },
  changes: { method: "GET", segments: ["ACTOR", "ID"] },
  stream: { method: "GET", segments: ["TYPE", "ID", "STREAM"] },
  start: { method: "POST", segments: ["WORKFLOW"] },
  execute: { method: "POST", segments: ["WORKFLOW"], time: "timeout" },
  result: { method: "GET", segments: ["WORKFLOW", "KEY"], time: "timeout" },
  emit: { method: "POST", segments: ["WORKFLOW", "KEY", "EVENT"] },
  schemas: { method: "GET", segments: [] },
  "openapi.json": { method: "GET", segments: [] }
} as const

export type Name = keyof typeof table

export const routes: Readonly<Record<Name, Route>> = table

/** The size of a request. A program can raise it only for the routes of workflows, because an actor stores no large value. */
export const bytesMaxOf = (path: string, chosen: number = Limits.externalPayloadBytesMax): number =>
  /^\/(?:start|execute|emit)\//.test(path) ? chosen : Math.min(chosen, Limits.externalPayloadBytesMax)

/** What a member and the handler of a program have in common. */
export interface Incoming {
  /** That of `body`, if it is not the default. */
  readonly bytesMax?: number
  readonly method: string
  /** Where the routes are mounted. */
  readonly basePath: string
  /** The rest of the path, percent-encoded, from its slash on. */
  readonly path: string
  readonly query: URLSearchParams
  readonly idempotencyKey: string | undefined
  readonly lastEventId?: string | undefined
  readonly parent?: Spans.Parent | undefined
  readonly caller?: string | undefined
  readonly body: Uint8Array
}

export interface Request extends Pick<Incoming, "caller" | "parent">, Pick<RelayedOperation, "ifExists" | "event"> {
  readonly route: Name
  readonly type: string
  readonly id: string
  readonly name: string
  readonly payload: unknown
  readonly idempotencyKey: string | undefined
  readonly timeoutMillis: number
  readonly delayMillis: number | undefined
  readonly lastEventId: string | undefined
  readonly reading: ReadOptions
  /** The payload that `authorize` has allowed. */
  readonly prepared?: Prepared | undefined
  readonly admit?: Admit
  /** Ends when `authorize` no longer allows the request. */
  readonly revoked?: Effect.Effect<void>
}

/** Fails unless the answer to an `execute` may be about the run with this start. */
export type Admit = (start: Row) => Effect.Effect<void, Problem.Problem>

export const routeOf = (path: string): Name | undefined => {
  const name = path.split("/", 2)[1] ?? ""
  return Object.hasOwn(routes, name) ? name as Name : undefined
}

export const noRoute: Problem.Problem = Problem.make(
  "not_found",
  `there is no such path: after the basePath of the handler comes one of /${Object.keys(routes).join(", /")}`
)

const decodeSegments = Option.liftThrowable((path: string) =>
  path.replace(/\/$/, "").split("/").slice(2).map(decodeURIComponent)
)

const decoder = new TextDecoder()

export const read = Effect.fnUntraced(function*(incoming: Incoming): Effect.fn.Return<Request, Problem.Problem> {
  const { basePath, body, path, query } = incoming
  const route = routeOf(path)
  if (route === undefined) return yield* Effect.fail(noRoute)
  const { method, segments, time } = routes[route]
  const given = Option.getOrUndefined(decodeSegments(path))
  if (given === undefined) return yield* invalid("the path is not percent-encoded UTF-8: write % as %25")
  if (given.length !== segments.length || given.includes("")) {
    const form = [basePath, route, ...segments].join("/")
    return yield* Effect.fail(Problem.make("not_found", `the path must be ${form}: write a slash in a name as %2F`))
  }
  if (incoming.method !== method) {
    return yield* Effect.fail(Problem.make("unimplemented", `this path takes only ${method}`))
  }
  const known = route === "stream" ? ["after", "last", "follow"] : route === "start" ? ["ifExists", "event"] : [time]
  const other = [...query.keys()].find((name, at, all) => !known.some((one) => one === name) || all.indexOf(name) < at)
  if (other !== undefined) {
    return yield* invalid(`the parameter ${other} is unknown or repeated: ${route} takes ${known.join(", ") || "none"}`)
  }
  if (!isUtf8(body)) return yield* invalid("the payload is not UTF-8: send JSON without compression")
  const [type = "", id = "", name = ""] = given
  if (id.length > Limits.externalNameLengthMax) {
    return yield* invalid(`an id may have ${Limits.externalNameLengthMax} characters`)
  }
  return {
    route,
    type,
    id,
    name,
    ...yield* contentOf(query, yield* HttpValues.parse(decoder.decode(body), incoming.bytesMax)),
    idempotencyKey: yield* keyOf(incoming.idempotencyKey && keyIn(incoming.idempotencyKey)),
    timeoutMillis: (yield* timeOf("timeout", query.get("timeout") ?? undefined)) ?? Limits.callMillis,
    delayMillis: yield* timeOf("delay", query.get("delay") ?? undefined),
    caller: incoming.caller,
    parent: incoming.parent,
    lastEventId: incoming.lastEventId || undefined,
    reading: route === "stream" ? yield* readingOf(query) : {}
  }
})

/** The body of a start with an event has two parts. */
const contentOf = Effect.fnUntraced(
  function*(
    query: URLSearchParams,
    body: unknown
  ): Effect.fn.Return<Pick<Request, "payload" | "ifExists" | "event">, Problem.Problem> {
    const ifExists = yield* ifExistsOf(query.get("ifExists") ?? undefined)
    const name = query.get("event")
    if (name === null) return { payload: body, ifExists }
    return Predicate.isObject(body) && Object.keys(body).every((field) => field === "payload" || field === "value")
      ? { payload: body.payload, ifExists, event: { name, value: body.value } }
      : yield* invalid(`the body of a start with an event must be {"payload": …, "value": …}`)
  }
)

export const ifExistsOf = (given: string = "keep"): Effect.Effect<Request["ifExists"], Problem.Problem> =>
  given === "rerun" || given === "replace"
    ? Effect.succeed(given)
    : given === "keep"
    ? Effect.undefined
    : invalid(`ifExists must be keep, rerun or replace, not "${given}"`)

export const readingOf = (query: URLSearchParams): Effect.Effect<ReadOptions, Problem.Problem> => {
  const { after, follow = "true", last } = Object.fromEntries(query)
  return follow === "true" || follow === "false"
    ? Effect.succeed({ after: after || undefined, last: last ? Number(last) : undefined, follow: follow === "true" })
    : invalid(`follow must be true or false, not "${follow}"`)
}

/**
 * The header is a quoted string (draft-ietf-httpapi-idempotency-key-header §2.1), and most clients leave the quotes out. It has one
 * character for each byte: curl sends UTF-8, and `fetch` Latin-1. At a member, all must give the key that code and `dkvctl` use.
 */
const keyIn = (header: string): string => {
  const bytes = Buffer.from(header, "latin1")
  const text = isUtf8(bytes) ? bytes.toString() : header
  return /^"(.*)"$/.exec(text)?.[1]!.replace(/\\(["\\])/g, "$1") ?? text
}

export const keyOf = (text: string | undefined): Effect.Effect<string | undefined, Problem.Problem> =>
  text === undefined || (text !== "" && text.length <= Limits.externalNameLengthMax)
    ? Effect.succeed(text)
    : invalid(`an idempotency key must have 1 to ${Limits.externalNameLengthMax} characters`)

export const timeOf = (
  name: "timeout" | "wait" | "delay",
  text: string | undefined
): Effect.Effect<number | undefined, Problem.Problem> => {
  if (text === undefined) return Effect.undefined
  const millis = text === "0" ? 0 : Result.getOrUndefined(millisOf(name, text))
  if (millis === undefined) return invalid(`${name} "${text}" is no time: write it with a unit, such as 30s`)
  const most = name === "delay" ? Limits.delayMillisMax : Limits.externalWaitMillisMax
  return millis <= most ? Effect.succeed(millis) : invalid(`${name} is ${millis} ms, and the limit is ${most}`)
}

const invalid = (message: string): Effect.Effect<never, Problem.Problem> =>
  Effect.fail(Problem.make("invalid_argument", message))
