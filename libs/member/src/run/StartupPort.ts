/** The client port of a member during its start. It opens once, and stays open while its gateways change. */
import { Gateways } from "@dkv/server"
import { GatewaySwitch } from "@dkv/server/internal"
import { Effect, Fiber, Layer, Option, Scope } from "effect"
import type { FullOptions } from "../config/MemberOptions.ts"
import * as Limits from "../Limits.ts"
import type { Parts } from "../Parts.ts"
import { layerOrigins } from "./ClientSide.ts"

export interface StartupPort<E, R> {
  /** Runs a step of the start. If it takes `Limits.waitingPortMillis` longer than `usualMillis`, `standIn` serves the port until its end. */
  readonly during: <A, E2, R2, R3>(
    step: Effect.Effect<A, E2, R2>,
    standIn: Layer.Layer<Gateways.Gateways, never, R3>,
    usualMillis?: number
  ) => Effect.Effect<A, E2, R2 | R3>
  /** Gives the port to the gateways of the running member, and closes it before them. */
  readonly clientPort: Parts<E, R>["clientPort"]
}

/** Without `opensWhileWaiting`, only `clientPort` opens the port. */
export const open = Effect.fnUntraced(function*<E, R>(
  options: FullOptions,
  { clientPort, opensWhileWaiting = false }: Parts<E, R>
): Effect.fn.Return<StartupPort<E, R>, E, R | Scope.Scope> {
  if (!opensWhileWaiting) return { during: (step) => step, clientPort }
  const { gateways, serve } = yield* GatewaySwitch.make
  const scope = yield* Scope.fork(yield* Effect.scope)
  const port = Layer.provide(clientPort, [Layer.succeed(Gateways.Gateways, gateways), layerOrigins(options)])
  // The layer of a program may add routes to `HttpRoutes.layer`, which it then shares with the gateways.
  const shared = Option.getOrElse(yield* Effect.serviceOption(Layer.CurrentMemoMap), Layer.makeMemoMapUnsafe)
  yield* Layer.buildWithMemoMap(port, shared, scope)
  return {
    during: (step, standIn, usualMillis = 0) => {
      const serving = Layer.launch(Layer.fresh(Layer.provide(Layer.effectDiscard(serve), standIn))).pipe(
        Effect.tapDefect((defect) => Effect.logError("the client port cannot answer during the start", defect)),
        Effect.delay(usualMillis + Limits.waitingPortMillis)
      )
      return Effect.acquireUseRelease(Effect.forkChild(serving), () => step, Fiber.interrupt)
    },
    clientPort: Layer.effectDiscard(Effect.andThen(serve, Effect.addFinalizer((exit) => Scope.close(scope, exit))))
  }
})
