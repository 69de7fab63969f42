/**
 * Refuses the HTTP requests of a body before anything is sent. The request fails, because a library may share it with other code. Clients
 * retry from a timer, so each later request of that body fails too.
 */
import { subscribe } from "node:diagnostics_channel"
import type { ClientRequest } from "node:http"
import * as Timers from "node:timers"
import * as AsyncContexts from "@dkv/shards/base/AsyncContexts"
import * as Limits from "@dkv/shards/base/Limits"
import * as OpenTelemetry from "@dkv/shards/base/OpenTelemetry"
import * as UnhandledRejections from "@dkv/shards/base/UnhandledRejections"

/** Tells the open turn of a request. */
export type Notify = (what: string, callee: Function) => void

class Refusal extends Error {
  override readonly message =
    "dkv has refused this request, because it comes from the body of a workflow: move it into a step"
}

const refused = new WeakSet<object>()

const ignoreRefusals = UnhandledRejections.catcher(() => refused.has(AsyncContexts.current()?.body as object))

export const refuseAll = (body: object): void => {
  refused.add(body)
  ignoreRefusals()
}

/** Whether a request comes from a body of one copy of dkv. */
export type Guard = (what: string, callee: Function) => boolean

export const patchOfFetch = (guards: ReadonlyArray<Guard>) => (original: Function): Function =>
  function fetch(this: unknown, ...given: Array<unknown>): unknown {
    if (!guards.some((isRefused) => isRefused("calls fetch", fetch))) return original.apply(this, given)
    const { promise, reject } = Promise.withResolvers<never>()
    const refusal = new Refusal()
    later(() => reject(refusal))
    return promise
  }

/** Node publishes each request of `node:http` and `node:https` before it has a socket. Source: Node.js 24, "Diagnostics Channel", "HTTP". */
export const watchHttp = (isRefused: Guard): void =>
  subscribe("http.client.request.created", function onRequest(message): void {
    if (!isRefused("sends an HTTP request", onRequest)) return
    const { request } = message as { readonly request: ClientRequest }
    const emit = request.emit.bind(request)
    request.emit = (...event: Parameters<typeof emit>): boolean => (later(() => emit(...event)), true)
    // Without a listener, the error would end the process.
    request.on("error", () => {}).destroy(new Refusal())
  })

export const guardOf = (notify: Notify): Guard => (what, callee) => {
  const body = AsyncContexts.current()?.body
  if (body === undefined || OpenTelemetry.isExporting()) return false
  notify(what, callee)
  return refused.has(body)
}

/** A test may replace it with a fake. */
const { setTimeout } = Timers

/** The error comes after the turn, so its `catch` takes no step. A loop that tries again and again lets other code run. */
const later = (fail: () => void): void => void setTimeout(fail, Limits.attemptPauseMillis).unref()
