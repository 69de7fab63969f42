/** Chooses the actors and workflows that external requests can reach. `docs/guides/applications/http.md` is the manual. */
import { Context, Effect, Layer, Predicate } from "effect"
import type { Workflow, WorkflowEngine } from "effect/workflow"
import * as ActorClient from "../actors/ActorClient.ts"
import * as ActorDefinitions from "../actors/ActorDefinitions.ts"
import * as Limits from "@dkv/shards/base/Limits"
import * as RelayServer from "@dkv/shards/delivery/relay/RelayServer"
import * as Catalog from "@dkv/shards/delivery/relay/Catalog"
import type { RelayedOperation, Provider } from "@dkv/shards/delivery/relay/RelayedOperation"
import * as Problem from "@dkv/shards/delivery/relay/Problem"
import { Actors } from "../actors/ActorsService.ts"
import * as Records from "@dkv/shards/storage/Records"
import * as ExposedActor from "./ExposedActor.ts"
import * as ExposedWorkflow from "./ExposedWorkflow.ts"
import * as ErrorResponses from "./ErrorResponses.ts"
import type { DurableStream } from "../DurableStream.ts"
import { CallingUser } from "@dkv/shards/base/CallingUser"
import * as Spans from "@dkv/shards/base/Spans"
import * as HttpValues from "./HttpValues.ts"
import * as MissingSchemas from "./MissingSchemas.ts"

interface AnyActor {
  readonly name: string
  readonly send: (id: string) => object
}

type Entry =
  | ExposedActor.Selection & { readonly actor: AnyActor }
  | {
    readonly workflow: Workflow.Any
    readonly events?: ReadonlyArray<ExposedWorkflow.Event> | undefined
    /** What a start may do with a run that has its key. A start with an event needs `rerun`. Default: nothing. */
    readonly ifExists?: ReadonlyArray<"rerun" | "replace"> | undefined
    readonly streams?: ReadonlyArray<DurableStream> | undefined
  }

/** An actor with its public calls, or a workflow with its public events. A workflow alone has none. */
export type Exposed = Workflow.Any | Entry

type Needs = Actors | WorkflowEngine.WorkflowEngine

/** Lets `Actors.handler` serve these actors and workflows. On a runner, the REST API of all members and `dkvctl` reach them too. */
export const expose = (all: ReadonlyArray<Exposed>): Layer.Layer<never, never, Needs> =>
  all.length === 0 ? Layer.empty : Layer.effectDiscard(Effect.gen(function*() {
    const { exposed: { layers }, inbox, isRunner, sender, session, store } = yield* Actors
    const provider = yield* providerOf(all.map(entryOf))
    const bytes = Records.encode(provider.catalog).length
    if (bytes > Limits.recordBytesMax) {
      return yield* mistake(`its schemas have ${bytes} bytes, and the limit is ${Limits.recordBytesMax}`)
    }
    const untyped = HttpValues.untypedIn(provider.catalog)
    if (untyped !== undefined) yield* Effect.logWarning(untyped)
    yield* Effect.acquireRelease(
      Effect.sync(() => layers.add(provider)),
      () => Effect.sync(() => layers.delete(provider))
    )
    const { externalBytesMax } = inbox.mailboxes.budget
    if (isRunner) yield* RelayServer.serve(store, session, sender.nextId(), provider, externalBytesMax)
  }))

/** An actor alone has no list of calls, and is refused for that. */
const entryOf = (given: Exposed): Entry =>
  Predicate.hasProperty(given, "actor") || Predicate.hasProperty(given, "workflow")
    ? given as Entry
    : Predicate.hasProperty(given, "payloadSchema")
    ? { workflow: given as Workflow.Any }
    : { actor: given } as never

const providerOf = Effect.fnUntraced(
  function*(entries: ReadonlyArray<Entry>): Effect.fn.Return<RelayServer.Runner, never, Needs> {
    const actors = new Map<string, ExposedActor.ExposedActor>()
    const workflows = new Map<string, ExposedWorkflow.ExposedWorkflow>()
    for (const [at, entry] of entries.entries()) {
      const options = "workflow" in entry
        ? ["workflow", "events", "streams", "ifExists"]
        : ["actor", "calls", "state", "streams"]
      const other = Object.keys(entry).find((name) => !options.includes(name))
      if (other !== undefined) return yield* mistake(`${other} is no option: give ${options.join(", ")}`)
      if ("workflow" in entry) {
        const { events = [], ifExists = [], streams, workflow } = entry
        if (!Array.isArray(ifExists) || ifExists.some((one) => one !== "rerun" && one !== "replace")) {
          return yield* mistake(`ifExists of ${workflow._tag} must be a list such as ["rerun", "replace"]`)
        }
        // Each async workflow has a check of its key.
        if (MissingSchemas.isMissing(workflow.payloadSchema, 1)) {
          return yield* mistake(
            `${workflow._tag} has no schema, so a caller could start it with any JSON. Add payload: z.object({ … }) to it`
          )
        }
        workflows.set(workflow._tag, ExposedWorkflow.make(workflow, events, streams, ifExists))
      } else {
        const known = ActorDefinitions.of(entry.actor)
        if (known === undefined) return yield* mistake(`entry ${at + 1} is neither an actor nor a workflow`)
        actors.set(entry.actor.name, yield* ExposedActor.make(entry.actor.name, known, entry))
      }
      if (actors.size + workflows.size <= at) return yield* mistake(`entry ${at + 1} repeats an earlier name`)
    }
    const context = yield* Effect.context<Needs>()
    const catalog = {
      actors: Array.from(actors.values(), ({ entry }) => entry),
      workflows: Array.from(workflows.values(), ({ entry }) => entry)
    }
    const contextOf = (operation: RelayedOperation): typeof context =>
      Spans.withParent(
        operation.caller === undefined ? context : Context.add(context, CallingUser, operation.caller),
        Spans.ofParent(operation)
      )
    const perform: Provider["perform"] = (operation) =>
      Effect.suspend(() => {
        // A request in the store may have been written by hand.
        const lack = Catalog.lackOf(catalog, operation)
        return lack === undefined
          ? (Catalog.isOfWorkflow(operation) ? workflows : actors).get(operation.type)!.perform(operation)
          : Effect.fail(Problem.make("not_found", lack))
      }).pipe(
        Effect.catchDefect((defect) => ErrorResponses.logged(operation.type, defect)),
        Effect.setContext(contextOf(operation))
      )
    const parts = yield* Actors
    const hasEmptyInbox: RelayServer.Runner["hasEmptyInbox"] = ({ id: entityId, type: entityType }, revision) => {
      const group = actors.get(entityType)?.group
      return group === undefined ? Effect.succeed(false) : Effect.catch(
        ActorClient.hasEmptyInbox(parts, { entityType, entityId, group }, revision),
        ({ message }) => Effect.as(Effect.logDebug(`a call from outside goes through the store: ${message}`), false)
      )
    }
    return { catalog, hasEmptyInbox, perform }
  }
)

const mistake = (why: string): Effect.Effect<never> => Effect.die(new Error(`expose is wrong: ${why}`))
