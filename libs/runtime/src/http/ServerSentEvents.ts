/** The routes that answer with server-sent events (HTML Standard §9.2). */
import { Effect, Fiber, Option, type Scope, Stream } from "effect"
import * as Subscriptions from "../admin/Subscriptions.ts"
import * as Catalog from "@dkv/shards/delivery/relay/Catalog"
import type { Problem } from "@dkv/shards/delivery/relay/Problem"
import * as Target from "@dkv/shards/delivery/relay/Target"
import type { Entry } from "@dkv/shards/streams/Reader"
import * as StateRoutes from "./StateRoutes.ts"
import * as Disclosure from "./Disclosure.ts"
import * as ErrorResponses from "./ErrorResponses.ts"
import type { Request } from "./RequestParsing.ts"
import * as HttpValues from "./HttpValues.ts"

/** Server-sent events have a comment after so long without a change. */
const keepAliveMillis = 15_000

/** Undefined if nothing is left, and nothing will come. */
export type ServerSentEvents = Effect.Effect<Stream.Stream<string, Problem> | undefined, Problem, Scope.Scope>

export const type = "text/event-stream"

export const dataOf = (value: unknown): string => `data: ${JSON.stringify(value)}\n\n`

/** An `EventSource` connects again after any end, with the id of its last event. */
const finished = "event: finished\ndata: {}\n\n"
const finishedId = "finished"

/** Each event has the whole state of an actor, or the whole progress of a run. So they need no ids. */
export const changes: (target: Target.Target, request: Request) => ServerSentEvents = Effect.fnUntraced(
  function*(target, { id, lastEventId, type }) {
    const { actors, workflows } = yield* Target.catalog(target)
    if (Catalog.named(actors, type)?.state === undefined && Catalog.named(workflows, type) !== undefined) {
      if (lastEventId === finishedId) return undefined
      const progress = yield* Effect.mapError(
        Subscriptions.progress(target, { name: type, id, by: Target.runsBy(target) }),
        ErrorResponses.ofAdmin
      )
      return progress.pipe(
        Stream.mapError(ErrorResponses.ofAdmin),
        Stream.map(dataOf),
        Stream.concat(Stream.succeed(`id: ${finishedId}\n${finished}`))
      )
    }
    const { next, view } = yield* StateRoutes.follow(target, type, id)
    const event = Effect.map(Effect.flatMap(next, view), (state) => dataOf(Disclosure.value(target, state)))
    return Stream.concat(Stream.succeed(yield* event), Stream.fromEffectRepeat(event))
  }
)

/** The first id has no event. With it, a reader that connects again before its first entry goes on from the same place (§9.2.6). */
export const stream: (target: Target.Target, request: Request) => ServerSentEvents = Effect.fnUntraced(
  function*(target, { id, lastEventId, name, reading, type }) {
    const [provider] = yield* Target.providersOf(target, { kind: "stream", type, name })
    const kind = Catalog.named(Catalog.named(provider!.catalog.actors, type)?.streams ?? [], name)
      ? "actor"
      : "workflow"
    const { entries, isOver, position } = yield* Effect.mapError(
      Subscriptions.stream(target, {
        ...reading,
        after: lastEventId ?? reading.after,
        kind,
        type,
        id,
        name,
        by: Target.runsBy(target)
      }),
      ErrorResponses.ofAdmin
    )
    if (isOver && lastEventId !== undefined) return undefined
    return Stream.succeed(`id: ${position}\n\n`).pipe(
      Stream.concat(Stream.map(Stream.chunks(entries), (some) => some.map((entry) => eventOf(target, entry)).join(""))),
      Stream.concat(Stream.succeed(finished)),
      Stream.mapError(ErrorResponses.ofAdmin)
    )
  }
)

const eventOf = (target: Target.Target, entry: Entry): string =>
  `id: ${entry.position}\n${dataOf({ ...entry, value: Disclosure.value(target, HttpValues.shown(entry.value)) })}`

/** A comment keeps proxies waiting (§9.2.7). It reads no further than its own reader has. */
export const keptAlive = (events: Stream.Stream<string>): Stream.Stream<string> =>
  Stream.transformPull(events, (pull, scope) => Effect.sync(() => {
    let pending: Fiber.Fiber<Effect.Success<typeof pull>, Effect.Error<typeof pull>> | undefined
    return Effect.gen(function*() {
      pending ??= yield* Effect.forkIn(pull, scope, { startImmediately: true })
      const some = yield* Effect.timeoutOption(Fiber.join(pending), keepAliveMillis)
      if (Option.isSome(some)) pending = undefined
      return Option.getOrElse(some, () => [":\n\n"] as const)
    })
  }))
