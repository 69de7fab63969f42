/** Serves the routes for external calls, for a member and for the handler of a program. */
import { Effect, type Scope, Stream } from "effect"
import type { Catalog } from "@dkv/shards/delivery/relay/Catalog"
import * as Problem from "@dkv/shards/delivery/relay/Problem"
import * as Target from "@dkv/shards/delivery/relay/Target"
import * as Disclosure from "./Disclosure.ts"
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
    Effect.mapError((problem) => Disclosure.problem(target, problem))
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
        (result) => json(200, Disclosure.value(target, HttpValues.shown(result)))
      )
    case "send":
    case "emit":
      return Effect.as(Target.perform(target, { ...request, kind: route }), json(202, {}))
    case "state":
      return Effect.map(StateRoutes.get(target, type, id), (state) => json(200, Disclosure.value(target, state)))
    case "changes":
      return ofEvents(target, whole, ServerSentEvents.changes(target, whole))
    case "stream":
      return ofEvents(target, whole, ServerSentEvents.stream(target, whole))
    case "start":
      return Effect.map(
        RunRoutes.start(target, type, payload, { ...request, ifExists: whole.ifExists, event: whole.event }),
        ({ key }) => json(202, { key })
      )
    case "execute":
      return ofProgress(
        target,
        RunRoutes.execute(forWait(target, whole), type, payload, timeoutMillis, request, whole.admit)
      )
    case "result":
      return ofProgress(target, RunRoutes.result(forWait(target, whole), type, id, timeoutMillis))
    case "schemas":
      return Effect.map(catalogOf(target), (catalog) => json(200, catalog))
    case "openapi.json": {
      const prefix = target.isLocal ? undefined : target.store.layout.prefix
      return Effect.map(catalogOf(target), (catalog) => json(200, OpenApi.of(catalog, basePath, prefix)))
    }
  }
}

const json = (status: number, value: unknown): Response => ({
  status,
  type: "application/json",
  body: `${JSON.stringify(value)}\n`
})

const catalogOf = (target: Target.Target): Effect.Effect<Catalog, Problem.Problem> =>
  Effect.map(Target.catalog(target), (catalog) => Disclosure.catalog(target, catalog))

const ofProgress = (target: Target.Target, asked: Effect.Effect<RunRoutes.Progress, Problem.Problem>): Served =>
  Effect.map(asked, (progress) => json(progress.status === "completed" ? 200 : 202, Disclosure.value(target, progress)))

/** A wait that is no longer allowed ends as at its timeout. Its caller asks again, and gets the answer of `authorize`. */
const forWait = (target: Target.Target, { revoked }: RequestParsing.Request): Target.Target =>
  revoked === undefined ? target : { ...target, stopped: Effect.raceFirst(revoked, target.stopped ?? Effect.never) }

/** After the status 204, an `EventSource` does not connect again (HTML Standard §9.2.1). */
const ofEvents = (
  target: Target.Target,
  { revoked }: RequestParsing.Request,
  events: ServerSentEvents.ServerSentEvents
): Served =>
  Effect.map(events, (found) =>
    found === undefined ? { status: 204, type: ServerSentEvents.type, body: "" } : {
      status: 200,
      type: ServerSentEvents.type,
      body: found.pipe(
        until(target.stopped, "this server is stopping"),
        // The next request may have a newer token. If not, it gets the answer of `authorize`.
        until(revoked, "authorize no longer allows this request"),
        Stream.catch((problem) => Stream.succeed(lastEvent(Disclosure.problem(target, problem)))),
        ServerSentEvents.keptAlive,
        Stream.encodeText
      )
    })

const until =
  (end: Effect.Effect<void> | undefined, why: string) =>
  (events: Stream.Stream<string, Problem.Problem>): Stream.Stream<string, Problem.Problem> =>
    end === undefined ? events : Stream.interruptWhen(
      events,
      Effect.andThen(end, Effect.fail(Problem.make("unavailable", `${why}: connect again`)))
    )
