/** The keys of a prefix in memory, kept up to date by a watch. */
import type { Client } from "@dkv/client"
import { Deferred, Effect, Stream } from "effect"
import type { Scope } from "effect"
import { persistently } from "../base/Retries.ts"
import type { Store } from "../storage/Store.ts"

export type Keys = ReadonlyMap<string, Client.KeyValue>

export interface PrefixCache {
  /** Waits only for the first read. */
  readonly keys: Effect.Effect<Keys>
  /** Empty before the first read. */
  readonly now: () => Keys
  readonly listen: (changed: () => void) => void
  readonly until: (isMet: (keys: Keys) => boolean) => Effect.Effect<void>
}

export const make = Effect.fnUntraced(function*(
  { client }: Store,
  prefix: string,
  onChange: (keys: Keys) => Effect.Effect<unknown> = () => Effect.void
): Effect.fn.Return<PrefixCache, never, Scope.Scope> {
  let known: Keys | undefined
  let next = Deferred.makeUnsafe<Keys>()
  const listeners: Array<() => void> = []
  const changed = (keys: Keys) => {
    const waiting = next
    known = keys
    next = Deferred.makeUnsafe()
    for (const listener of listeners) listener()
    return Effect.andThen(Deferred.succeed(waiting, keys), onChange(keys))
  }
  yield* Effect.forkScoped(persistently(`watch ${prefix}`)(Stream.runForEach(client.follow({ prefix }), changed)))
  const until: PrefixCache["until"] = (isMet) =>
    Effect.suspend(() =>
      known !== undefined && isMet(known) ? Effect.void : Effect.andThen(Deferred.await(next), until(isMet))
    )
  return {
    keys: Effect.suspend(() => known === undefined ? Deferred.await(next) : Effect.succeed(known)),
    until,
    now: () => known ?? new Map(),
    listen: (listener) => void listeners.push(listener)
  }
})
