/** The hook for trouble as an async function. */
// @effect-diagnostics asyncFunction:off
import { Effect, Layer } from "effect"
import * as AsyncContexts from "@dkv/shards/base/AsyncContexts"
import { ActorsError } from "@dkv/shards/base/errors/ActorsError"
import { shown } from "@dkv/shards/base/ValueText"
import type { Actors } from "../actors/ActorsService.ts"
import * as TroubleHook from "../actors/TroubleHook.ts"

/** `signal` is aborted after 30 seconds, and when a runner that stops has waited for it long enough. */
export type OnTrouble = (trouble: TroubleHook.Trouble, options: { readonly signal: AbortSignal }) => unknown

export const check = (hook: unknown): void => {
  if (hook === undefined || typeof hook === "function") return
  throw new ActorsError({ message: `onTrouble is ${shown(hook)}: give a function, as in async (trouble) => { … }` })
}

export const layerOf = (hook: OnTrouble | undefined): Layer.Layer<never, never, Actors> =>
  hook === undefined ?
    Layer.empty :
    TroubleHook.onTrouble((trouble) =>
      Effect.flatMap(
        Effect.context<never>(),
        (context) =>
          Effect.promise((signal) =>
            AsyncContexts.within(AsyncContexts.rootOf(context), undefined, async () => await hook(trouble, { signal }))
          )
      )
    )
