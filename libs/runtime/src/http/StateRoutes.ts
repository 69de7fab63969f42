/** The routes that read and follow the state of an exposed actor. They start no actor. */
import type { Client } from "@dkv/client"
import { Effect, Option, type Scope } from "effect"
import { decodeOption } from "../admin/Application.ts"
import * as InitialFields from "@dkv/shards/storage/encoding/InitialFields"
import type { Stored } from "@dkv/shards/storage/encoding/State"
import * as Limits from "@dkv/shards/base/Limits"
import * as Catalog from "@dkv/shards/delivery/relay/Catalog"
import type { Next } from "@dkv/shards/delivery/relay/SharedWatches"
import * as Problem from "@dkv/shards/delivery/relay/Problem"
import * as Target from "@dkv/shards/delivery/relay/Target"
import * as HttpValues from "./HttpValues.ts"

type View = (stored: Client.KeyValue | undefined) => Effect.Effect<unknown, Problem.Problem>

export interface Followed {
  readonly next: Next
  readonly view: View
}

export const get = Effect.fnUntraced(
  function*(target: Target.Target, type: string, id: string): Effect.fn.Return<unknown, Problem.Problem> {
    const view = yield* viewOf(target, type, id)
    const stored = yield* Effect.mapError(target.store.client.get(keyOf(target, type, id)), Problem.ofClient)
    return yield* view(Option.getOrUndefined(stored))
  }
)

export const follow = (
  target: Target.Target,
  type: string,
  id: string
): Effect.Effect<Followed, Problem.Problem, Scope.Scope> =>
  Effect.all({ view: viewOf(target, type, id), next: target.follow(keyOf(target, type, id)) })

const keyOf = ({ store }: Target.Target, entityType: string, entityId: string): string =>
  store.layout.state({ entityType, entityId })

/** A request for a runner is a write. So a member asks only for a state that it cannot complete, or that has to be migrated. */
const viewOf = (target: Target.Target, type: string, id: string): Effect.Effect<View, Problem.Problem> =>
  Effect.map(Target.providersOf(target, { kind: "state", type }), ([newest]): View => (stored) => {
    const described = Catalog.named(newest!.catalog.actors, type)!.state!
    const { initial, version } = described
    if (stored === undefined && initial !== undefined) return Effect.succeed(initial)
    const payload = stored && Option.getOrNull(decodeOption<Stored | null>(stored))
    return !target.isLocal && payload && payload.version >= version && complete(payload, described)
      ? Effect.succeed(HttpValues.shown(payload.state))
      : Effect.map(
        Target.perform(target, { kind: "state", type, id, payload, timeoutMillis: Limits.callMillis }),
        HttpValues.shown
      )
  })

/**
 * Gives a state the new fields of `initial` in place, as `State.ts` does. Returns false if only a runner knows a value: the field may
 * have been renamed, the schema may have a default for it, or the state is from a layout that names no fields.
 */
const complete = (stored: Stored, { initial, schema, version }: NonNullable<Catalog.Actor["state"]>): boolean => {
  if (stored.version !== version) return true
  const added = InitialFields.open(initial, stored.fields ?? 0, stored.state)
  const isPlain = ({ gone, path }: InitialFields.Added): boolean =>
    stored.fields !== undefined && gone === undefined && hasNoDefault(schema, path)
  if (!added.every(isPlain)) return false
  for (const { owner, path, value } of added) owner[path.at(-1)!] = value
  return true
}

/** False also if the JSON Schema leaves that open. */
const hasNoDefault = (schema: Catalog.Described, [name, ...rest]: ReadonlyArray<string>): boolean => {
  if (name === undefined) return !("default" in schema)
  if (Object.keys(schema).length === 0) return true
  const isRequired = Array.isArray(schema.required) && schema.required.includes(name)
  return isRequired && hasNoDefault(Object(Object(schema.properties)[name]), rest)
}
