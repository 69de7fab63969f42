/** Checks an operator's event against the names and schemas that the runners have published. */
import { ClientError } from "@dkv/client"
import { Effect, type Scope } from "effect"
import { AdminError } from "../admin/AdminError.ts"
import type { Failure } from "../admin/Application.ts"
import * as RunQueries from "../admin/runs/RunQueries.ts"
import type { Action } from "../admin/runs/RunRepairs.ts"
import * as Limits from "@dkv/shards/base/Limits"
import * as Catalog from "@dkv/shards/delivery/relay/Catalog"
import type { Problem } from "@dkv/shards/delivery/relay/Problem"
import * as Target from "@dkv/shards/delivery/relay/Target"
import type { Store } from "@dkv/shards/storage/Store"

/** Without an id, the action is for many runs. */
export interface Receiver {
  readonly name?: string | undefined
  readonly id?: string | undefined
}

/** Returns the action to apply. Other actions pass, and so do the events of a workflow that has published none. */
export const checked = Effect.fnUntraced(
  function*(
    store: Store,
    { id, name: type }: Receiver,
    action: Action
  ): Effect.fn.Return<Action, Failure, Scope.Scope> {
    if (action.action !== "signal" || type === undefined) return action
    const target = yield* Effect.mapError(Target.remote(store), failureOf)
    const catalog = yield* Effect.mapError(Target.catalog(target), failureOf)
    const names = Catalog.named(catalog.workflows, type)?.events.map(({ name }) => name) ?? []
    const { event: name, value: payload } = action
    if (names.includes(name)) {
      const check = Target.perform(target, {
        kind: "check",
        type,
        id: "",
        name,
        payload,
        timeoutMillis: Limits.callMillis
      })
      return {
        ...action,
        repeats: Catalog.repeats(catalog, { name, type }),
        value: yield* Effect.mapError(check, failureOf)
      }
    }
    if (names.length === 0 || (yield* isAwaited(store, type, id, name))) return action
    return yield* AdminError.of(
      "Invalid",
      `${type} has no event "${name}": give one of ${names.join(", ")}, or one that the run waits for`
    )
  },
  Effect.scoped
)

/** An operator may also send an event that is not exposed. Of many runs, the newest suspended ones are looked at. */
const isAwaited = Effect.fnUntraced(function*(store: Store, name: string, id: string | undefined, event: string) {
  const runs = id === undefined
    ? (yield* RunQueries.list(store, { name, status: "suspended" }, { limit: Limits.batchMax })).items
    : [{ name, id }]
  for (const run of runs) {
    if (
      (yield* RunQueries.load(store, run)).inOrder.some((entry) =>
        entry.kind === "event" && (entry.event ?? entry.name) === event
      )
    ) return true
  }
  return false
})

const failureOf = ({ code, message }: Problem): Failure =>
  code === "permission_denied"
    ? new ClientError({ reason: "Invalid", detail: "PermissionDenied", message })
    : code === "invalid_argument" || code === "too_large"
    ? AdminError.of("Invalid", message)
    : AdminError.of("Refused", `the event was not sent, because no runner could check it (${message})`)
