/** An application as external requests reach it: within its own process, over a link, or through the store. */
import { Effect, type Scope } from "effect"
import { crc32 } from "node:zlib"
import * as Limits from "../../base/Limits.ts"
import type { Store } from "../../storage/Store.ts"
import * as RelayClient from "./RelayClient.ts"
import * as Catalog from "./Catalog.ts"
import * as SharedWatches from "./SharedWatches.ts"
import type * as Links from "./Links.ts"
import { declined, type RelayedOperation, type Provider } from "./RelayedOperation.ts"
import * as Problem from "./Problem.ts"

export interface Target {
  readonly store: Store
  readonly providers: RelayClient.Runners["providers"]
  readonly follow: SharedWatches.Follow
  readonly isLocal: boolean
  /** The request passes `authorize`, which decides on a run by its key, and may refuse the list of names. */
  readonly isGuarded?: boolean
  /** Ends when streams and waits must end, because the server of the request stops. */
  readonly stopped?: Effect.Effect<void> | undefined
}

/** How the id in a request names a run. A user could choose the execution id of another's run as their own key. */
export const runsBy = ({ isGuarded }: Target): "key" | undefined => isGuarded === true ? "key" : undefined

export interface Local extends Target {
  /** The providers in this process. */
  readonly layers: Set<Provider>
}

export const local = (store: Store): Effect.Effect<Local, never, Scope.Scope> =>
  Effect.map(SharedWatches.make(store), (follow) => {
    const layers = new Set<Provider>()
    return { store, follow, layers, providers: Effect.sync(() => [...layers]), isLocal: true }
  })

export const remote = (
  store: Store,
  links?: Links.OfUser
): Effect.Effect<Target & RelayClient.Runners, Problem.Problem, Scope.Scope> =>
  Effect.zipWith(RelayClient.connect(store, links), SharedWatches.make(store), (runners, follow) => ({
    ...runners,
    store,
    follow,
    isLocal: false
  }))

export const catalog = ({ providers }: Target): Effect.Effect<Catalog.Catalog, Problem.Problem> =>
  Effect.map(providers, merged)

const merged = (all: ReadonlyArray<Provider>): Catalog.Catalog => Catalog.merge(all.map(({ catalog }) => catalog))

/** Those that expose it. Fails if there is none. */
export const providersOf = (target: Target, wanted: Catalog.Wanted): Target["providers"] =>
  Effect.flatMap(target.providers, (all) => {
    const able = all.filter(({ catalog }) => Catalog.lackOf(catalog, wanted) === undefined)
    if (able.length > 0) return Effect.succeed(able)
    if (all.length > 0) {
      const lack = target.isGuarded === true
        ? `this ${wanted.kind} of ${wanted.type} is not exposed: compare its names${
          (wanted.ifExists ?? wanted.event) ? ", and ifExists," : ""
        } with expose in the program`
        : Catalog.lackOf(merged(all), wanted)!
      return Effect.fail(Problem.make("not_found", lack))
    }
    return Effect.fail(Problem.make(
      "unavailable",
      target.isLocal
        ? "this process exposes nothing: it has stopped, or its program lacks expose"
        : `no runner of ${target.store.layout.prefix} exposes anything: start one, or add expose to its program`
    ))
  })

export const perform = (target: Target, operation: RelayedOperation): Effect.Effect<unknown, Problem.Problem> =>
  Effect.timeoutOrElse(Effect.flatMap(providersOf(target, operation), (able) => attempt(able, operation)), {
    // A call has its own timeout, whose message names the cause.
    duration: operation.timeoutMillis + Limits.lastRepliesMillis,
    orElse: () => Effect.fail(Problem.unknown(`it has no answer after ${operation.timeoutMillis} ms`))
  })

/** All members choose the same runner for an actor. That runner keeps a call from overtaking a send. A start has no id. */
const choose = (able: ReadonlyArray<Provider>, { id, payload }: RelayedOperation): Provider => {
  const newest = able.filter(({ catalog }) => catalog === able[0]!.catalog)
  return newest[crc32(id || JSON.stringify(payload ?? null)) % newest.length]!
}

/**
 * The chosen runner if it has a link, or else another one of its release. A replica has a link only to its own member. A send always
 * goes to the chosen runner, which keeps its order.
 */
const linked = (able: ReadonlyArray<Provider>, chosen: Provider, { kind }: RelayedOperation): Provider | undefined => {
  if (chosen.link === undefined) return undefined
  if (chosen.link.isOpen()) return chosen
  const release = able.filter(({ catalog }) => catalog === chosen.catalog)
  for (const { link } of release) if (!link!.isOpen()) link!.invite()
  return kind === "send" ? undefined : release.find(({ link }) => link!.isOpen())
}

const attempt = (
  able: ReadonlyArray<Provider>,
  operation: RelayedOperation
): Effect.Effect<unknown, Problem.Problem> => {
  const chosen = choose(able, operation)
  const near = linked(able, chosen, operation)
  const usual = () => Effect.catch(chosen.perform(operation), (problem) => repeat(able, chosen, operation, problem))
  return near === undefined ? usual() : Effect.matchEffect(
    near.link!.perform(operation, near !== chosen && operation.kind === "call"),
    {
      onSuccess: (value) => value === declined ? usual() : Effect.succeed(value),
      onFailure: (problem) => repeat(able, near, operation, problem)
    }
  )
}

/** Tries the other runners after a failure, if that is safe and may help. */
const repeat = (
  able: ReadonlyArray<Provider>,
  failed: Provider,
  operation: RelayedOperation,
  first: Problem.Problem
): Effect.Effect<unknown, Problem.Problem> => {
  const isUnknown = first.code === "deadline_exceeded"
  // During a deploy, the schemas of the other release may accept the payload.
  const others = first.code === "invalid_argument"
    ? able.filter(({ catalog }) => catalog !== failed.catalog)
    : first.code === "unavailable" || (isUnknown && isRepeatable(failed, operation))
    ? able.filter((other) => other !== failed)
    : []
  return others.length === 0 ? Effect.fail(first) : Effect.mapError(
    attempt(others, operation),
    (next) => next.code === first.code || (isUnknown && next.code !== "failed") ? first : next
  )
}

const isRepeatable = ({ catalog }: Provider, operation: RelayedOperation): boolean => {
  const { idempotencyKey, kind } = operation
  return idempotencyKey !== undefined ||
    (kind === "emit" ? !Catalog.repeats(catalog, operation) : kind !== "call" && kind !== "send")
}
