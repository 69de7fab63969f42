/** Checks the stored states, messages and runs for values that a program could not read. */
import * as Values from "@dkv/workflows/large/Values"
import { isTemporary } from "@dkv/shards/base/Retries"
import { Client, ClientError } from "@dkv/client"
import { Context, Effect, Layer, Option, Stream, Logger } from "effect"
import { Sharding } from "effect/cluster"
import { WorkflowEngine } from "effect/workflow"
import type { Blocked } from "@dkv/shards/storage/encoding/Blocked"
import * as Codecs from "@dkv/shards/storage/encoding/Codecs"
import * as Message from "@dkv/shards/storage/encoding/Message"
import type { Behaviour } from "./host/Instance.ts"
import * as Limits from "@dkv/shards/base/Limits"
import * as DefinedEvents from "./DefinedEvents.ts"
import * as Exits from "@dkv/workflows/journal/Exits"
import type * as StartRequests from "@dkv/workflows/starts/StartRequests"
import { Actors } from "./ActorsService.ts"
import { type Entity, scheduleType, textOf } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import type { Store } from "@dkv/shards/storage/Store"
import * as RuntimeClock from "@dkv/shards/base/time/RuntimeClock"
import * as Format from "@dkv/workflows/journal/Format"
import * as Loading from "@dkv/workflows/journal/Loading"
import * as RunIndex from "@dkv/workflows/journal/RunIndex"
import * as SharedJournal from "@dkv/workflows/journal/SharedJournal"
import * as Undelivered from "@dkv/workflows/requests/Undelivered"
import * as RunIds from "@dkv/workflows/body/RunIds"
import type { Definition } from "@dkv/workflows/body/Body"
import type { Journal } from "@dkv/workflows/journal/Journal"
import * as DryRun from "@dkv/workflows/pass/DryRun"
import { SourceLines } from "@dkv/workflows/pass/SourceLines"
import { IsChecking } from "@dkv/shards/base/StoredChecks"

/** Something in the store that would block an actor, or stop a run. */
export interface Problem {
  readonly type: string
  readonly id: string
  /** The own key of a run. */
  readonly key?: string | undefined
  /** The id of a message or a timer. Without it, the problem is the state or the run. */
  readonly message?: string
  readonly reason: string
  /** Where the replay of a run has left its journal, as `file:line`. It is missing if dkv knows no line, or if `reason` begins with it. */
  readonly line?: string
}

/**
 * Reads all states, waiting messages and timers with the schemas of a program, and returns the first 1000 problems. Run it before a
 * deploy, on `layerCaller`. It builds the layer of the program, but runs no handler. It replays each unfinished workflow, and runs none of
 * its steps.  Of entities, it checks only that the program has them.
 */
export const checkStored = <A, E, R>(
  program: Layer.Layer<A, E, R>
): Effect.Effect<Array<Problem>, E | ClientError, R | Actors | WorkflowEngine.WorkflowEngine> =>
  Actors.use(({ store }) => checkIn(store, program))

/** The same for any store, which it only reads. The program gets the services around it, which may belong to another store. */
export const checkIn = <A, E, R>(
  store: Store,
  program: Layer.Layer<A, E, R>
): Effect.Effect<Array<Problem>, E | ClientError, R | Actors | WorkflowEngine.WorkflowEngine> =>
  Effect.scopedWith(Effect.fnUntraced(function*(scope) {
    const actors = yield* Actors
    const { client, layout } = store
    const [behaviours, others] = [new Map<string, Behaviour>(), new Set([Undelivered.type, scheduleType])]
    const definitions = new Map<string, Definition>()
    const note = (type: string): Effect.Effect<void> => Effect.sync(() => void others.add(type))
    const listening = Context.make(Actors, {
      ...actors,
      register: (one) => Effect.sync(() => void behaviours.set(one.name, one))
    }).pipe(
      Context.add(IsChecking, true),
      Context.add(Sharding.Sharding, {
        ...actors.sharding,
        registerEntity: ({ type }) => note(type),
        registerSingleton: () => Effect.void
      }),
      Context.add(WorkflowEngine.WorkflowEngine, {
        ...yield* WorkflowEngine.WorkflowEngine,
        register: (workflow, body) =>
          Effect.map(
            Effect.context(),
            (context) =>
              void definitions.set(workflow._tag, { workflow, body, context: RunIds.inOrder(context) } as Definition)
          )
      })
    )
    yield* Effect.provideContext(Layer.buildWithScope(Layer.fresh(program), scope), listening)

    const check = (
      where: Omit<Problem, "reason">,
      read: (behaviour: Behaviour) => Effect.Effect<unknown, Blocked>
    ): Effect.Effect<Array<Problem>> => {
      const behaviour = behaviours.get(where.type)
      const found = (reason: string) => Effect.succeed([{ ...where, reason }])
      if (behaviour === undefined) {
        return others.has(where.type)
          ? Effect.succeed([])
          : found(`the program has no actor, entity or workflow ${where.type}`)
      }
      return Effect.provideContext(read(behaviour), behaviour.context).pipe(
        Effect.as([]),
        Effect.catch(({ message }) => found(message)),
        Effect.catchDefect((defect) => found(String(defect)))
      )
    }
    const states = Stream.mapEffect(
      client.stream({ prefix: layout.states, timeout: Limits.scanMillis }),
      ({ key, value }) => {
        const [type = "", id = ""] = Client.keyText(key).slice(layout.states.length).split("/").map(textOf)
        // Only the encoding shows whether a migrated state fits the schema.
        return check(
          { type, id },
          ({ state }) => Effect.flatMap(state.open(Client.text(value)), (opened) => state.encode(id, opened))
        )
      }
    )
    const messages = Stream.mapEffect(
      client.stream({ prefix: layout.shards, timeout: Limits.scanMillis }),
      (stored) => {
        const envelope = Records.decodePending(stored)?.envelope
        if (envelope === undefined || Format.isPart(envelope.address)) return Effect.succeed([])
        const { address: { entityId: id, entityType: type }, requestId: message } = envelope
        return check({ type, id, message }, ({ calls }) => Codecs.payloadOf(calls, Message.of(envelope)))
      }
    )

    // A backlog may have a million runs without steps. So all share one read, and a young run is checked as it was then.
    const lines = yield* Effect.retry(SharedJournal.read(store), {
      while: isTemporary,
      times: Limits.attemptsMax
    })
    const { kvs: [marker], revision } = yield* client.getMany([layout.runsAreListed])
    if (Option.isNone(marker!)) {
      return yield* new ClientError({ reason: "Refused", message: RunIndex.incompleteMessage(store) })
    }
    const runs = Stream.mapEffect(
      RunIndex.withStatus(store, ["running", "suspended", "paused", "blocked"], revision),
      (run) => checkRun(store, definitions, lines, run),
      {
        concurrency: Limits.readsMax
      }
    )
    const starts = Stream.mapEffect(
      client.stream({ prefix: `${layout.prefix}start/`, timeout: Limits.scanMillis }),
      (stored) => checkStart(store, definitions, Records.decode<StartRequests.Stored>(stored))
    )
    const problems = yield* Stream.concat(states, messages).pipe(
      Stream.concat(runs),
      Stream.concat(starts),
      Stream.flattenIterable,
      Stream.take(Limits.problemsMax),
      Stream.runCollect
    )
    return problems
  }, RuntimeClock.unskipped))

const checkRun = Effect.fnUntraced(
  function*(
    store: Store,
    definitions: ReadonlyMap<string, Definition>,
    lines: SharedJournal.Lines,
    run: Entity
  ): Effect.fn.Return<Array<Problem>, ClientError> {
    const [journal, definition] = [
      yield* Effect.retry(Loading.load(store, run), { while: isTemporary, times: Limits.attemptsMax }),
      definitions.get(Format.nameOf(run))
    ]
    if (journal.start === undefined || journal.result?._tag === "Complete") return []
    if (SharedJournal.mayHaveLines(journal)) SharedJournal.addTo(store, journal, lines)
    yield* Values.load(store, run, journal.large, journal.revision)
    const why = definition === undefined
      ? { reason: `the program has no actor, entity or workflow ${run.entityType}` }
      : (yield* whyStopped(definition, journal)) ?? (yield* whyUnfit(definition, unreadOf(journal)))
    return why === undefined ? [] : [{ type: run.entityType, id: run.entityId, key: journal.start.ownKey, ...why }]
  }
)

/** A start that waits for the end of the run with its key. */
const checkStart = Effect.fnUntraced(function*(
  store: Store,
  definitions: ReadonlyMap<string, Definition>,
  { event, start }: StartRequests.Stored
): Effect.fn.Return<Array<Problem>, ClientError> {
  const run = start.envelope.address
  const definition = definitions.get(Format.nameOf(run))
  // The run that it waits for is listed then.
  if (definition === undefined) return []
  yield* Values.load(store, run, [start.large, event?.exit.large].filter((large) => large !== undefined))
  const why = yield* Exits.codecOf(definition.workflow.payloadSchema).decode(Format.payloadOf(start)).pipe(
    Effect.matchCauseEffect({
      onFailure: (cause) =>
        Effect.succeed({ reason: `the payload of its next start does not fit: ${Exits.reasonOf(cause)}` }),
      onSuccess: () => whyUnfit(definition, event === undefined ? [] : [event])
    }),
    Effect.provideContext(definition.context)
  )
  return why === undefined ? [] : [{ type: run.entityType, id: run.entityId, key: start.ownKey, ...why }]
})

/** After a replay, the events that no wait has decoded. */
const unreadOf = ({ entries, events, unread }: Journal): Array<Format.Event> => {
  const taken = new Set(entries.values().filter(Format.hasEvent).map(({ event, name }) => event ?? name))
  return [...events.values().filter(({ name }) => !taken.has(name) && !Format.isControl(name)), ...unread.all]
}

const whyUnfit = Effect.fnUntraced(function*({ context }: Definition, events: ReadonlyArray<Format.Event>) {
  for (const event of events) {
    const reason = yield* Effect.provideContext(DefinedEvents.whyUnfit(event), context)
    if (reason !== undefined) return { reason }
  }
})

/** The lines that a body logs in this replay would mislead. */
const whyStopped = (
  definition: Definition,
  journal: Journal
): Effect.Effect<Pick<Problem, "line" | "reason"> | undefined> => {
  const context = Context.add(definition.context, Logger.CurrentLoggers, new Set())
  const lines = new SourceLines()
  return Effect.map(
    Effect.setContext(DryRun.run({ ...definition, context }, journal, lines), context),
    ({ outcome }) => {
      if (outcome._tag === "Blocked") {
        const line = lines.find(outcome.reason, outcome.stack)
        return { reason: outcome.reason, ...line !== undefined && { line } }
      }
      const isBreach = outcome._tag === "Suspended" && outcome.pause?.isBreach
      return isBreach ? { reason: (outcome.pause!.error as Error).message } : undefined
    }
  )
}
