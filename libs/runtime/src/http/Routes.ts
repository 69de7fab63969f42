/** Serves the routes for external calls, for a member and for the handler of a program. */
import { Effect, type Scope, Stream } from "effect"
import * as Problem from "@dkv/shards/delivery/relay/Problem"
import * as Target from "@dkv/shards/delivery/relay/Target"
import * as StateRoutes from "./StateRoutes.ts"
import * as OpenApi from "./OpenApi.ts"
import * as RequestParsing from "./RequestParsing.ts"
import * as RunRoutes from "./RunRoutes.ts"
import * as HttpValues from "./HttpValues.ts"
import * as ServerSentEvents from "./ServerSentEvents.ts"

export interface Response {
  readonly status: number
  readonly type: string
  readonly headers?: Readonly<Record<string, string>>
  readonly body: string | Stream.Stream<Uint8Array>
}

export type Served = Effect.Effect<Response, Problem.Problem, Scope.Scope>

/** The scope must last until the body is sent. */
export const serve = (target: Target.Target, incoming: RequestParsing.Incoming): Served =>
  RequestParsing.read(incoming).pipe(
    Effect.flatMap((request) => answer(target, request, incoming.basePath)),
    Effect.mapError((problem) => disclosed(target, problem))
  )

/** `EventSource` stops for good at an error status (HTML Standard §9.2.2). So during an outage, it gets a stream that ends at once. */
export const failure = (problem: Problem.Problem, path: string, accept?: string | null): Response =>
  problem.code === "unavailable" && accept === ServerSentEvents.type &&
    ["changes", "stream"].includes(RequestParsing.routeOf(path)!)
    ? { status: 200, type: ServerSentEvents.type, body: lastEvent(problem) }
    : {
      ...json(Problem.statuses[problem.code], problem),
      // RFC 9110 §15.5.6
      ...problem.code === "unimplemented" &&
        { headers: { allow: RequestParsing.routes[RequestParsing.routeOf(path)!].method } }
    }

export const lastEvent = (problem: Problem.Problem): string => `event: ended\n${ServerSentEvents.dataOf(problem)}`

export const answer = (target: Target.Target, whole: RequestParsing.Request, basePath: string): Served => {
  const { caller, delayMillis, id, idempotencyKey, name, payload, parent, prepared, route, timeoutMillis, type } = whole
  const request = { type, id, name, payload, idempotencyKey, timeoutMillis, delayMillis, caller, prepared, ...parent }
  switch (route) {
    case "call":
      return Effect.map(
        Target.perform(target, { ...request, kind: route }),
        (result) => json(200, HttpValues.shown(result))
      )
    case "send":
    case "emit":
      return Effect.as(Target.perform(target, { ...request, kind: route }), json(202, {}))
    case "state":
      return Effect.map(StateRoutes.get(target, type, id), (state) => json(200, state))
    case "changes":
      return ofEvents(target, ServerSentEvents.changes(target, whole))
    case "stream":
      return ofEvents(target, ServerSentEvents.stream(target, whole))
    case "start":
      return Effect.map(
        RunRoutes.start(target, type, payload, { ...request, ifExists: whole.ifExists, event: whole.event }),
        ({ key }) => json(202, { key })
      )
    case "execute":
      return Effect.map(RunRoutes.execute(target, type, payload, timeoutMillis, request, whole.admit), ofProgress)
    case "result":
      return Effect.map(RunRoutes.result(target, type, id, timeoutMillis), ofProgress)
    case "schemas":
      return Effect.map(Target.catalog(target), (catalog) => json(200, catalog))
    case "openapi.json": {
      const prefix = target.isLocal ? undefined : target.store.layout.prefix
      return Effect.map(Target.catalog(target), (catalog) => json(200, OpenApi.of(catalog, basePath, prefix)))
    }
  }
}

const json = (status: number, value: unknown): Response => ({
  status,
  type: "application/json",
  body: `${JSON.stringify(value)}\n`
})

const ofProgress = (progress: RunRoutes.Progress): Response =>
  json(progress.status === "completed" ? 200 : 202, progress)

/** After the status 204, an `EventSource` does not connect again (HTML Standard §9.2.1). */
const ofEvents = (target: Target.Target, events: ServerSentEvents.ServerSentEvents): Served =>
  Effect.map(events, (found) =>
    found === undefined ? { status: 204, type: ServerSentEvents.type, body: "" } : {
      status: 200,
      type: ServerSentEvents.type,
      body: untilStopped(target, found).pipe(
        Stream.catch((problem) => Stream.succeed(lastEvent(disclosed(target, problem)))),
        ServerSentEvents.keptAlive,
        Stream.encodeText
      )
    })

const untilStopped = (
  { stopped }: Target.Target,
  events: Stream.Stream<string, Problem.Problem>
): Stream.Stream<string, Problem.Problem> =>
  stopped === undefined ? events : Stream.interruptWhen(
    events,
    Effect.andThen(stopped, Effect.fail(Problem.make("unavailable", "this server is stopping: connect again")))
  )

/** The message of a defect may have secrets. A member's user may read the whole prefix, but a program's server may be public. */
export const disclosed = ({ isLocal }: Target.Target, problem: Problem.Problem): Problem.Problem =>
  isLocal && problem.code === "internal"
    ? Problem.make("internal", "the request has ended with an unexpected error: see the log of the application")
    : problem
