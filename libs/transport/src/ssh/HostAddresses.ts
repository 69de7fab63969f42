/** Looks up host names. The last known addresses of a name count while it cannot be resolved. */
import { Deferred, Effect } from "effect"
import type { Scope } from "effect"
import * as Dns from "node:dns/promises"
import { nameMillisMax, nameRestMillis } from "../Limits.ts"

/** Returns the addresses of each name, none for one that was never resolved. */
export type HostAddresses = (names: Iterable<string>) => Effect.Effect<ReadonlyMap<string, ReadonlyArray<string>>>

export type Lookup = (name: string) => Effect.Effect<ReadonlyArray<string>, unknown>

const systemLookup: Lookup = (name) =>
  Effect.map(Effect.tryPromise(() => Dns.lookup(name, { all: true })), (all) => all.map(({ address }) => address))

export const make: (lookup?: Lookup) => Effect.Effect<HostAddresses, never, Scope.Scope> = Effect.fnUntraced(
  function*(lookup = systemLookup) {
    const scope = yield* Effect.scope
    const known = new Map<string, ReadonlyArray<string>>()
    /** Done when the look-up has ended or has taken too long. All connections share one look-up of a name. */
    const recent = new Map<string, Deferred.Deferred<void>>()

    const refresh = Effect.fnUntraced(function*(name: string) {
      let ready = recent.get(name)
      if (ready === undefined) {
        ready = Deferred.makeUnsafe<void>()
        recent.set(name, ready)
        yield* lookup(name).pipe(
          Effect.map((addresses) => known.set(name, addresses)),
          Effect.ignore,
          Effect.andThen(Deferred.succeed(ready, undefined)),
          Effect.andThen(Effect.sleep(nameRestMillis)),
          Effect.ensuring(Effect.sync(() => recent.delete(name))),
          Effect.forkIn(scope)
        )
      }
      yield* Effect.timeoutOption(Deferred.await(ready), nameMillisMax)
      yield* Deferred.succeed(ready, undefined)
    })

    return Effect.fnUntraced(function*(names) {
      const all = [...names]
      yield* Effect.forEach(all, refresh, { concurrency: "unbounded", discard: true })
      return new Map(all.map((name) => [name, known.get(name) ?? []]))
    })
  }
)
