/** Lets connections finish when what serves them closes. */
import { Deferred, Effect, FiberSet, Scope } from "effect"
import * as Limits from "../Limits.ts"

/** Runs connections. When the scope closes, it completes `closing`, and they get some time to finish. */
export const drainingRuntime = Effect.fnUntraced(function*(closing: Deferred.Deferred<void>) {
  const fibers = yield* Effect.acquireRelease(
    Effect.flatMap(
      Scope.make(),
      (scope) => Effect.map(Scope.provide(FiberSet.make(), scope), (set) => ({ scope, set }))
    ),
    ({ scope, set }, exit) =>
      Deferred.succeed(closing, undefined).pipe(
        Effect.andThen(Effect.timeoutOption(FiberSet.awaitEmpty(set), Limits.drainMillis)),
        Effect.andThen(Scope.close(scope, exit))
      )
  )
  return yield* FiberSet.runtime(fibers.set)<never>()
})
