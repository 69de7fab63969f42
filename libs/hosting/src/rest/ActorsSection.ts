/** Serves `/v1/actors`. Each request has a client of its own, with the rights of its user. */
import { Client } from "@dkv/client"
import { Status } from "@dkv/http2"
import { Loopback } from "@dkv/protocol"
import {
  AdminError,
  Application,
  Counts,
  RunEvents,
  RunHolds,
  RunQueries,
  MessageLists,
  MessageRepairs,
  Purging,
  RunRepairs,
  SavedRun,
  ScheduleActions,
  ScheduleQueries,
  Search,
  Shards,
  Usage,
  EventChecks,
  ActorStates,
  type Store,
  StreamQueries,
  type Paging
} from "@dkv/runtime/internal/admin"
import { Apis, type Backend, type Gateways } from "@dkv/server"
import { CallerPort, errorOf, type RestRequest, RestSection, userOf } from "@dkv/server/internal"
import { Context, Effect, Layer } from "effect"
import type { Scope } from "effect"
import { group } from "./ActorsApi.ts"
import * as ApplicationSearch from "./ApplicationSearch.ts"

type Handled<A> = Effect.Effect<A, Status.Status, Scope.Scope>
type Prefixed<A> = A & { readonly prefix?: string }
type Posted<A> = RestRequest & { readonly payload: Prefixed<A> }

export const make = (gateways: Gateways.Gateways["Service"]): RestSection.Section => {
  /** Without a session, because that would cost a write for each request. */
  const withClient = <A>(
    { caller }: RestRequest,
    use: (client: Store["client"]) => Effect.Effect<A, Application.Failure>
  ): Handled<A> =>
    Effect.gen(function*() {
      const port = Layer.succeed(Loopback.Loopback, yield* CallerPort.open(gateways, caller))
      const layer = Client.layerLoopback({ endpoints: [CallerPort.address], exactlyOnce: false })
      return yield* use(Context.get(yield* Layer.build(Layer.provide(layer, port)), Client.Client))
    }).pipe(Effect.scoped, Effect.mapError((failure) => statusOf(failure, caller)))

  const inApplication = <Given extends { readonly prefix?: string }, A>(
    request: RestRequest,
    given: Given,
    use: (store: Store, given: Given) => Effect.Effect<A, Application.Failure>
  ): Handled<A> =>
    withClient(
      request,
      (client) => Effect.flatMap(Application.open(client, given.prefix), (store) => use(store, given))
    )

  const messages =
    <A>(list: (store: Store, filter: MessageLists.Filter, paging: Paging) => Effect.Effect<A, Application.Failure>) =>
    (request: RestRequest & { readonly query: Paging & Partial<Record<"prefix" | "type" | "id", string>> }) =>
      inApplication(
        request,
        request.query,
        (store, query) => list(store, { entityType: query.type, entityId: query.id }, query)
      )

  const withFilter = <A>(
    request: RestRequest,
    given: Prefixed<RunQueries.TextFilter>,
    use: (store: Store, filter: RunQueries.Filter) => Effect.Effect<A, Application.Failure>
  ): Handled<A> =>
    inApplication(request, given, (store) => Effect.flatMap(RunQueries.filterOf(given), (filter) => use(store, filter)))

  const one = (request: Posted<RunQueries.Execution>, action: RunRepairs.Action) =>
    inApplication(
      request,
      request.payload,
      (store, run) =>
        Effect.flatMap(EventChecks.checked(store, run, action), (checked) => RunRepairs.one(store, run, checked))
    )

  const many = (request: Posted<RunQueries.TextFilter & Paging>, action: RunRepairs.Action) =>
    withFilter(
      request,
      request.payload,
      (store, filter) => RunEvents.checkedMany(store, filter, action, request.payload)
    )

  const changeHold =
    (change: typeof RunHolds.hold) => (request: Posted<{ readonly name?: string; readonly all?: boolean }>) =>
      inApplication(request, request.payload, (store, { all = false, name }) =>
        all === (name !== undefined)
          ? Effect.fail(AdminError.of("Invalid", "give either the name of a workflow, or all: true"))
          : Effect.map(change(store, name), (holds) => ({ holds })))

  const onSchedule =
    <A>(action: (store: Store, name: string) => Effect.Effect<A, Application.Failure>) =>
    (request: Posted<{ readonly name: string }>) =>
      inApplication(request, request.payload, (store, { name }) => action(store, name))

  return RestSection.make(group)({
    applications: (request) =>
      ApplicationSearch.candidates(request.calls).pipe(
        Effect.mapError(Apis.statusOf),
        Effect.flatMap((prefixes) => withClient(request, (client) => ApplicationSearch.withActors(client, prefixes))),
        Effect.map((prefixes) => ({ prefixes }))
      ),
    totals: (request) => inApplication(request, request.query, Counts.totals),
    space: (request) =>
      inApplication(request, request.query, (store) => Effect.map(Usage.byType(store), (types) => ({ types }))),
    counts: (request) => inApplication(request, request.query, Counts.byType),
    search: (request) => inApplication(request, request.query, (store, { id }) => Search.byId(store, id)),
    runners: (request) =>
      inApplication(
        request,
        request.query,
        (store) => Effect.all({ runners: Shards.runners(store), shards: Shards.list(store) })
      ),
    states: (request) =>
      inApplication(request, request.query, (store, query) => ActorStates.list(store, query.type, query)),
    state: (request) =>
      inApplication(
        request,
        request.query,
        (store, { id, type }) => ActorStates.get(store, { entityType: type, entityId: id })
      ),
    streams: (request) =>
      inApplication(
        request,
        request.query,
        (store, { id, type }) =>
          Effect.map(StreamQueries.list(store, { kind: "actor", type, id }), (streams) => ({ streams }))
      ),
    entries: (request) =>
      inApplication(
        request,
        request.query,
        (store, query) => StreamQueries.page(store, { ...query, kind: "actor", name: query.stream }, query.limit)
      ),
    inbox: messages(MessageLists.inbox),
    timers: messages(MessageLists.timers),
    failed: messages(MessageLists.failed),
    retry: (request) =>
      inApplication(request, request.payload, (store, { message }) => MessageRepairs.retry(store, message)),
    discard: (request) =>
      inApplication(request, request.payload, (store, { message }) => Effect.asVoid(Purging.message(store, message))),
    retryFailed: (request) =>
      inApplication(
        request,
        request.payload,
        (store, { id, type }) =>
          Effect.map(MessageRepairs.retryAll(store, { entityType: type, entityId: id }), (messages) => ({ messages }))
      ),
    blocked: messages(MessageLists.stuck("blocked")),
    slow: messages(MessageLists.stuck("slow")),
    cancel: (request) =>
      inApplication(
        request,
        request.payload,
        (store, { id, message, type }) => MessageRepairs.cancel(store, { entityType: type, entityId: id }, message)
      ),
    workflows: (request) =>
      withFilter(request, request.query, (store, filter) => RunQueries.list(store, filter, request.query)),
    workflowCounts: (request) =>
      Effect.map(withFilter(request, request.query, RunQueries.count), (counts) => ({ counts })),
    workflowEvents: (request) =>
      withFilter(request, request.query, (store, filter) => RunEvents.list(store, filter, request.query)),
    workflow: (request) => inApplication(request, request.query, RunQueries.show),
    savedRun: (request) => inApplication(request, request.query, SavedRun.save),
    workflowEntries: (request) =>
      inApplication(
        request,
        request.query,
        (store, query) =>
          StreamQueries.page(store, { ...query, kind: "workflow", type: query.name, name: query.stream }, query.limit)
      ),
    holds: (request) => Effect.map(inApplication(request, request.query, RunHolds.list), (holds) => ({ holds })),
    hold: changeHold(RunHolds.hold),
    release: changeHold(RunHolds.release),
    schedules: (request) => inApplication(request, request.query, ScheduleQueries.list),
    schedule: (request) =>
      inApplication(request, request.query, (store, { name }) => ScheduleQueries.show(store, name)),
    pauseSchedule: onSchedule(ScheduleActions.pause),
    resumeSchedule: onSchedule(ScheduleActions.resume),
    triggerSchedule: onSchedule(ScheduleActions.trigger),
    backfillSchedule: (request) =>
      inApplication(
        request,
        request.payload,
        (store, { force, from, name, until }) => ScheduleActions.backfill(store, name, { from, until, force })
      ),
    cancelSchedule: onSchedule(ScheduleActions.cancel),
    signal: (request) => one(request, { ...request.payload, action: "signal" }),
    signalAll: (request) => many(request, { ...request.payload, action: "signal" }),
    resume: (request) => one(request, { action: "resume" }),
    resumeAll: (request) => many(request, { action: "resume" }),
    restart: (request) => one(request, { ...request.payload, action: "restart" }),
    restartAll: (request) => many(request, { ...request.payload, action: "restart" }),
    skip: (request) => one(request, { ...request.payload, action: "skip" }),
    skipAll: (request) => many(request, { ...request.payload, action: "skip" }),
    interrupt: (request) => one(request, { ...request.payload, action: "interrupt" }),
    interruptAll: (request) => many(request, { ...request.payload, action: "interrupt" }),
    kill: (request) => one(request, { action: "kill" }),
    killAll: (request) => many(request, { action: "kill" }),
    purge: (request) => one(request, { action: "purge" }),
    purgeAll: (request) => many(request, { action: "purge" })
  })
}

const adminCodes: Readonly<Record<AdminError["reason"], Status.Code>> = {
  Invalid: "InvalidArgument",
  NotFound: "NotFound",
  Refused: "FailedPrecondition",
  Incomplete: "DeadlineExceeded"
}

const statusOf = (failure: Application.Failure, caller: Backend.Caller): Status.Status => {
  const { message } = failure
  if (failure._tag === "AdminError") return Status.make(adminCodes[failure.reason], message)
  if (failure.reason === "Unknown") return Status.make("DeadlineExceeded", message)
  if (failure.reason !== "Invalid" && failure.reason !== "Refused") return Status.make("Unavailable", message)
  // The detail of such an error is the reason that the member has given.
  return Apis.statusOf(errorOf({ reason: (failure.detail ?? "Invalid") as Backend.Reason, message }, userOf(caller)))
}
