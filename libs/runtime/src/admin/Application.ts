/** An application as an operator reaches it: by its keys alone, without a lease or a lock. */
import { type Client, ClientError } from "@dkv/client"
import { Effect, Option, Result } from "effect"
import type { ClusterError } from "effect/cluster"
import * as Options from "../Options.ts"
import * as ShardLocks from "@dkv/shards/placement/ShardLocks"
import type { Changes } from "@dkv/shards/storage/Changes"
import * as Commits from "@dkv/shards/storage/Commits"
import { Layout } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import { knownLayout, newerMessage, type SharedSettings } from "@dkv/shards/storage/SharedSettings"
import type { Store } from "@dkv/shards/storage/Store"
import { AdminError } from "./AdminError.ts"

export type Failure = AdminError | ClientError

/** Fails unless a runner or a caller has used the prefix. */
export const open: (client: Store["client"], prefix: string | undefined) => Effect.Effect<Store, Failure> = Effect
  .fnUntraced(function*(client, prefix) {
    const checked = Options.check({ prefix }, false)
    if (Result.isFailure(checked)) return yield* AdminError.of("Invalid", checked.failure.message)
    const store = { client, layout: new Layout(checked.success.prefix) }
    yield* settings(store)
    return store
  })

export const settings = Effect.fnUntraced(
  function*({ client, layout }: Store): Effect.fn.Return<SharedSettings, Failure> {
    const found = Option.getOrUndefined(
      Option.flatMap(yield* client.get(layout.settings), decodeOption<SharedSettings | null>)
    )
    if (typeof found?.layout !== "number") {
      return yield* AdminError.of("NotFound", `the prefix ${layout.prefix} has no actors: give that of the runners`)
    }
    if (found.layout > knownLayout) return yield* AdminError.of("Refused", newerMessage(layout))
    return found
  }
)

/** None if the value is no JSON, as after a write by hand. */
export const decodeOption = <A>(stored: Client.KeyValue): Option.Option<A> =>
  Option.liftThrowable(Records.decode<A>)(stored)

/** Runs a change of the library. An operator has no fence, so each commit has conditions of its own. */
export const change = <A>(
  store: Store,
  run: (commits: Commits.Commits) => Effect.Effect<A, ClusterError.PersistenceError>
): Effect.Effect<A, ClientError> =>
  Effect.catch(
    run(Commits.make(store, ShardLocks.none)),
    ({ cause }) => cause instanceof ClientError ? Effect.fail(cause) : Effect.die(cause)
  )

/** Commits what `fill` adds. Returns false at a conflict. */
export const attempt = (store: Store, fill: (changes: Changes) => void): Effect.Effect<boolean, ClientError> =>
  change(store, (commits) => commits.attempt(fill))
