/** Holds and releases runs. Each runner learns of that by a watch (`Holds.ts` of the shards). */
import { type ClientError, Transaction } from "@dkv/client"
import { Clock, Effect, Option } from "effect"
import * as Holds from "@dkv/shards/placement/Holds"
import { workflowTypes } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import { oldestLiveLayout } from "@dkv/shards/storage/SharedSettings"
import { withRank } from "@dkv/shards/storage/space/Overdraft"
import { ranks } from "@dkv/shards/storage/space/Thresholds"
import type { Store } from "@dkv/shards/storage/Store"
import { AdminError } from "../AdminError.ts"
import { type Failure, settings } from "../Application.ts"
import type { Hold, Status } from "../Views.ts"

/** The holds that have not been released. */
export const list = (store: Store): Effect.Effect<Array<Hold>, ClientError> =>
  Effect.map(Holds.read(store), (all) =>
    all.map(({ at, isRestore, name }) => ({
      ...name !== undefined && { name },
      sinceMillis: at,
      isRestore: isRestore === true
    })))

/** Holds the runs of a workflow. Without a name, it holds all runs and timers. Returns all holds. */
export const hold = Effect.fnUntraced(
  function*(store: Store, name: string | undefined): Effect.fn.Return<Array<Hold>, Failure> {
    if ((yield* settings(store)).layout < oldestLiveLayout) {
      return yield* AdminError.of(
        "Refused",
        "the runners have an older dkv, and would ignore a hold: upgrade them first"
      )
    }
    if (name !== undefined) yield* checkName(store, name)
    yield* set(store, name, true)
    return yield* list(store)
  }
)

/** Ends the hold that `hold` has begun with the same name, or without one. Returns the holds that are left. */
export const release = Effect.fnUntraced(
  function*(store: Store, name: string | undefined): Effect.fn.Return<Array<Hold>, Failure> {
    const wasHeld = yield* set(store, name, false)
    const left = yield* list(store)
    if (wasHeld || name === undefined) return left
    yield* checkName(store, name)
    if (!left.some((hold) => hold.name === undefined)) return left
    return yield* AdminError.of(
      "Refused",
      `${name} has no hold of its own, and all runs are held: hold the workflows that must wait, and then release all`
    )
  }
)

/** Marks a run, or a count of runs, that one of these holds stops. */
export const marked = <A extends { readonly name: string; readonly status: Status }>(
  holds: ReadonlyArray<Hold>,
  view: A
): A => {
  const isOpen = view.status !== "completed" && view.status !== "failed"
  return isOpen && holds.some(({ name = view.name }) => name === view.name) ? { ...view, isHeld: true } : view
}

/** Returns false if the hold has had that state already. */
const set = Effect.fnUntraced(function*(store: Store, name: string | undefined, isHeld: boolean) {
  const { client, layout } = withRank(store, ranks.control)
  const key = name === undefined ? layout.holdOfAll : layout.hold(name)
  while (true) {
    const stored = Option.getOrUndefined(yield* client.get(key))
    const before = stored && Records.decode<Holds.Hold>(stored)
    if ((before?.isHeld ?? false) === isHeld) return false
    const at = Math.ceil(yield* Clock.currentTimeMillis)
    const next: Holds.Hold = { name, isHeld, at, isRestore: isHeld ? undefined : before!.isRestore }
    const { succeeded } = yield* client.transact({
      if: [Transaction.modRevision(key, "=", stored?.modRevision ?? 0)],
      then: { put: Transaction.put(key, Records.encode(next)) }
    })
    if (succeeded) return true
  }
})

/** The hold of a mistyped name would stop nothing. Each workflow that a runner has had has a secret. */
const checkName = Effect.fnUntraced(function*({ client, layout }: Store, name: string) {
  if (Option.isSome(yield* client.get(layout.secret(name)))) return
  const { kvs } = yield* client.page({ prefix: layout.requestsOfType(workflowTypes + name), limit: 1, keysOnly: true })
  if (kvs.length === 0) return yield* AdminError.of("NotFound", `the application has no workflow ${name}`)
})
