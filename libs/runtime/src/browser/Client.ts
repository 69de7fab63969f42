/** The browser's client. `docs/guides/applications/browser.md` is the manual. Its imports from other folders are types, except for JSON. */
// @effect-diagnostics asyncFunction:off globalFetch:off globalTimers:off
import type { Progress } from "../admin/Subscriptions.ts"
import * as Json from "@dkv/shards/base/Json"
import type { ActorType, EventType, Methods, PayloadOf, ResultOf, StateOf, WorkflowType } from "../promise/Caller.ts"
import type { StreamType } from "../promise/Stream.ts"
import type { Entry, ReadOptions } from "@dkv/shards/streams/Reader"
import type { StartOptions } from "@dkv/workflows/starts/StartWithOptions"
import { follow } from "./ServerSentEvents.ts"
import { errorOf, link, type Options, repeat, send, wrongInput } from "./Retries.ts"

interface Abortable {
  readonly signal?: AbortSignal | undefined
}

interface Once extends Abortable {
  /** Give one to repeat a request yourself, as after a reload. Default: a random one. */
  readonly idempotencyKey?: string | undefined
}

type Names<All, Kind> = { [Name in keyof All & string]: All[Name] extends Kind ? Name : never }[keyof All & string]

/** JSON has no `undefined`. */
type Received<A> = A extends void ? null : A

type Calls<Actor, Way extends string> = {
  readonly [Name in keyof Methods<Actor, Way>]: Methods<Actor, Way>[Name] extends (payload: infer P) => Promise<infer A>
    ? (payload: P, options?: Once) => Promise<Way extends "send" ? void : Received<A>>
    : never
}

/** `All` has the definitions by their names, as a module that exports them does. */
export interface Client<All> {
  readonly call: <Name extends Names<All, ActorType>>(actor: Name, id: string) => Calls<All[Name], "call">
  readonly send: <Name extends Names<All, ActorType>>(actor: Name, id: string) => Calls<All[Name], "send">
  readonly state: <Name extends Names<All, ActorType>>(
    actor: Name,
    id: string,
    options?: Abortable
  ) => Promise<Received<StateOf<All[Name]>>>
  /** Starts a run, and returns its key. The options say what happens if that key has a run, as far as the server exposes them. */
  readonly start: <Name extends Names<All, WorkflowType>, Event extends Names<All, EventType> = never>(
    workflow: Name,
    payload: PayloadOf<All[Name]>,
    options?: Once & StartOptions<Event, NoInfer<ResultOf<All[Event]>>>
  ) => Promise<string>
  /** Starts a run unless its key has one, and waits for its result. It has the type parameters of `start`, so a page can call either. */
  readonly execute: <Name extends Names<All, WorkflowType>, _ extends Names<All, EventType> = never>(
    workflow: Name,
    payload: PayloadOf<All[Name]>,
    options?: Once
  ) => Promise<Received<ResultOf<All[Name]>>>
  /** Waits for the result of a run that exists, however long that takes. */
  readonly result: <Name extends Names<All, WorkflowType>>(
    workflow: Name,
    key: string,
    options?: Abortable
  ) => Promise<Received<ResultOf<All[Name]>>>
  readonly emit: <Name extends Names<All, EventType>>(
    workflow: Names<All, WorkflowType>,
    key: string,
    event: Name,
    ...value: undefined extends ResultOf<All[Name]> ? [value?: ResultOf<All[Name]>, options?: Once]
      : [value: ResultOf<All[Name]>, options?: Once]
  ) => Promise<void>
  /** Follows the state of an actor, or the status and the labels of a run. */
  readonly changes: <Name extends Names<All, ActorType | WorkflowType>>(
    type: Name,
    id: string,
    options?: Abortable
  ) => AsyncIterable<All[Name] extends ActorType ? Received<StateOf<All[Name]>> : Progress>
  /** Follows a stream. It resumes after a lost connection, and misses and repeats nothing. */
  readonly read: <Name extends Names<All, StreamType>>(
    type: Names<All, ActorType | WorkflowType>,
    id: string,
    stream: Name,
    options?: ReadOptions & Abortable
  ) => AsyncIterable<Entry<All[Name] extends StreamType<never, infer A> ? Received<A> : never>>
}

/** `base` is where the server has mounted `app.fetch`, such as `/api`. A request rejects with `RequestError`. */
export const client = <All>(base: string, options: Options = {}): Client<All> => {
  only(options, "fetch", "retryMillis")
  const { fetch: ask = (url, init) => fetch(url, init), retryMillis = 60_000 } = options
  if (typeof retryMillis !== "number" || !(retryMillis >= 0)) {
    throw wrongInput(`retryMillis is "${retryMillis}": give a number from 0`)
  }
  const urlOf = (path: ReadonlyArray<string>): string => {
    if (typeof base !== "string") throw wrongInput(`the base of the client is ${base}: give a string, such as "/api"`)
    // A URL would resolve the dots, and reach another route. It cannot have half of a character.
    const wrong = path.findIndex((part) => typeof part !== "string" || /^\.{0,2}$|\p{Cs}/u.test(part))
    if (wrong >= 0) throw wrongInput(`${JSON.stringify(path[wrong])} is no id: give a string that is not empty`)
    return [base.replace(/\/$/, ""), ...path.map(encodeURIComponent)].join("/")
  }
  const request = async (
    path: ReadonlyArray<string>,
    signal: AbortSignal | undefined,
    init?: object,
    search = ""
  ): Promise<never> => {
    const url = urlOf(path) + search
    const attempt = async (failures: number): Promise<unknown> => {
      // Proxies end a silent request after 10 s or more. After a failure, an answer at once shows that the run is well.
      const query = path[0] === "result" ? `?timeout=${failures === 0 ? "5s" : 0}` : ""
      // A dead connection is silent. The server holds a call for up to 30 s, and a slow upload gets more time in each attempt.
      const millis = (path[0] === "call" ? 40_000 : query ? 15_000 : 10_000) + 5000 * failures
      const connection = new AbortController()
      const timer = setTimeout(() => connection.abort(new Error(`there is no answer after ${millis} ms`)), millis)
      const unlink = link(signal, connection)
      try {
        const response = await send(ask, url + query, { headers: {}, ...init, signal: connection.signal })
        if (!response.ok || !response.headers.get("content-type")?.includes("json")) throw await errorOf(response)
        return await response.json()
      } finally {
        clearTimeout(timer)
        unlink()
      }
    }
    return decode(await repeat(attempt, retryMillis, checked(signal)))
  }
  const post = async (
    path: ReadonlyArray<string>,
    payload: unknown,
    options: Once = {},
    search?: string
  ): Promise<never> => {
    const { idempotencyKey, signal } = only(options, "idempotencyKey", "signal")
    const key = idempotencyKey ?? crypto.getRandomValues(new Uint32Array(4)).join("-")
    if (typeof key !== "string" || /\p{Cc}/u.test(key)) {
      throw wrongInput(`${JSON.stringify(key)} is no idempotencyKey: give a string of one line`)
    }
    return await request(path, signal, {
      method: "POST",
      headers: {
        // Fastify refuses an empty body of this type.
        ...payload !== undefined && { "content-type": "application/json" },
        "idempotency-key": String.fromCharCode(...new TextEncoder().encode(key))
      },
      body: payload === undefined ? null : JSON.stringify(Json.encode(payload))
    }, search)
  }
  const calls = (route: string) => (type: string, id: string): never =>
    new Proxy(
      {},
      {
        get: (_, name) =>
          typeof name === "string" && name !== "then"
            ? (payload: unknown, options?: Once) => post([route, type, id, name], payload, options)
            : undefined
      }
    ) as never
  const start = async (
    type: string,
    payload: unknown,
    options: Once & StartOptions<string, unknown> = {}
  ): Promise<string> => {
    const { event, ifExists, value, ...once } = only(options, "idempotencyKey", "signal", "ifExists", "event", "value")
    if (event === undefined && value !== undefined) throw wrongInput("a start has a value, but no event: give both")
    const query = String(new URLSearchParams({ ...ifExists && { ifExists }, ...event && { event } }))
    const body = event === undefined ? payload : { payload, value }
    return (await post(["start", type], body, once, query && `?${query}`) as Progress).key
  }
  const result = async (type: string, key: string, options?: Abortable): Promise<never> => {
    while (true) {
      const found: Progress & { readonly result: never } = await request(["result", type, key], options?.signal)
      if (found.status === "completed") return found.result
    }
  }
  const events = (
    path: ReadonlyArray<string>,
    { signal, ...given }: ReadOptions & Abortable = {}
  ): AsyncIterable<never> => {
    const query = new URLSearchParams(
      Object.entries(given).flatMap(([name, value]): Array<[string, string]> =>
        value === undefined ? [] : [[name, String(value)]]
      )
    )
    return follow(
      (headers, signal) => send(ask, `${urlOf(path)}?${query}`, { headers, signal }),
      decode,
      checked(signal)
    )
  }
  return {
    call: calls("call"),
    send: calls("send"),
    state: (type, id, options) => request(["state", type, id], options?.signal),
    start,
    execute: async (type, payload, options) => await result(type, await start(type, payload, options), options),
    result,
    emit: async (type, key, name, ...[value, options]) => void await post(["emit", type, key, name], value, options),
    changes: (type, id, options) => events(["changes", type, id], options),
    read: (type, id, name, options) => events(["stream", type, id, name], options)
  }
}

/** A page may have no compiler, and a send with the server's option `delay` must not arrive at once. */
const only = <A extends object>(options: A, ...known: Array<string>): A => {
  const other = typeof options === "object" ? Object.keys(options).find((name) => !known.includes(name)) : options
  if (other !== undefined) throw wrongInput(`${other} is no option: give { ${known.join(", ")} }`)
  return options
}

const checked = (signal: AbortSignal | undefined): AbortSignal | undefined => {
  if (signal && !signal.addEventListener) throw wrongInput("signal is no AbortSignal: give controller.signal")
  return signal
}

const decode = (json: unknown): never => (Json.decode(json) ?? null) as never
