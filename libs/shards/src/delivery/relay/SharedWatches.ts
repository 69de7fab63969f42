/** Watches keys for many readers. Those of one key share a watch, and a slow reader skips to the newest value. */
import type { Client } from "@dkv/client"
import { Deferred, Effect, RcMap, type Scope, Stream } from "effect"
import * as Limits from "../../base/Limits.ts"
import type { Store } from "../../storage/Store.ts"
import * as Problem from "./Problem.ts"

/** The key now, and at each later run the key after its next change. An interrupt loses nothing. */
export type Next = Effect.Effect<Client.KeyValue | undefined, Problem.Problem>

export type Follow = (key: string) => Effect.Effect<Next, Problem.Problem, Scope.Scope>

/** The newest value of one key, which all its readers share. */
class Newest {
  private value: Next | undefined
  private changed = Deferred.makeUnsafe<void>()

  set(value: Next): void {
    const { changed } = this
    this.value = value
    this.changed = Deferred.makeUnsafe()
    Deferred.doneUnsafe(changed, Effect.void)
  }

  reader(): Next {
    let seen: Next | undefined
    const next: Next = Effect.suspend(() =>
      this.value === seen ? Effect.andThen(Deferred.await(this.changed), next) : seen = this.value!
    )
    return next
  }
}

export const make = Effect.fnUntraced(function*({ client }: Store): Effect.fn.Return<Follow, never, Scope.Scope> {
  const watches: RcMap.RcMap<string, Newest> = yield* RcMap.make({
    lookup: Effect.fnUntraced(function*(key: string) {
      const newest = new Newest()
      const set = (value: Next): Effect.Effect<void> => Effect.sync(() => newest.set(value))
      yield* Effect.addFinalizer(() => set(unavailable("this process is stopping: try again")))
      yield* Stream.runForEach(client.follow({ key }), (keys) => set(Effect.succeed(keys.get(key)))).pipe(
        Effect.catch((error) =>
          Effect.andThen(RcMap.invalidate(watches, key), set(Effect.fail(Problem.ofClient(error))))
        ),
        Effect.forkScoped
      )
      return newest
    })
  })
  let readers = 0
  return Effect.fnUntraced(function*(key) {
    yield* Effect.acquireRelease(Effect.sync(() => readers++), () => Effect.sync(() => readers--))
    if (readers > Limits.followersMax) {
      return yield* unavailable(
        `${Limits.followersMax} requests follow a state or a stream, or wait for a run, which is the limit`
      )
    }
    return (yield* RcMap.get(watches, key)).reader()
  })
})

const unavailable = (message: string): Effect.Effect<never, Problem.Problem> =>
  Effect.fail(Problem.make("unavailable", message))
