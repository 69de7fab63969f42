/** Effect's `RateLimiter` over a dkv cluster, so that all processes share a limit. `docs/guides/effect/stores.md` has an example. */
import { Client } from "@dkv/client"
import { Effect, Layer } from "effect"
import type { Schema } from "effect"
import * as RateLimiter from "effect/persistence/RateLimiter"
import { part } from "@dkv/shards/storage/Layout"
import * as Entries from "./Entries.ts"
import * as Batches from "./limiter/Batches.ts"
import * as Rules from "./limiter/Rules.ts"

export interface Options {
  /** All keys begin with it, for example `"limits/"`. A missing slash at its end is added. */
  readonly prefix: string
}

/** The store alone. Each step is atomic. A step that fails or is interrupted may still have taken its tokens. */
export const layerStore = ({ prefix }: Options): Layer.Layer<RateLimiter.RateLimiterStore, never, Client.Client> =>
  Layer.effect(
    RateLimiter.RateLimiterStore,
    Effect.map(Client.Client, (client) => {
      const table = <S extends Rules.State>(name: string, schema: Schema.Codec<S>) => {
        const apply = Batches.make(client, schema)
        return <A>(key: string, rule: Rules.Rule<S, A>) =>
          Effect.mapError(apply(`${Entries.withSlash(prefix)}${name}/${part(key)}`, rule), failed(key))
      }
      const window = table("window", Rules.Window)
      const bucket = table("bucket", Rules.Bucket)
      const adaptive = table("adaptive", Rules.Adaptive)
      return {
        fixedWindow: (options) => window(options.key, Rules.fixedWindow(options)),
        tokenBucket: (options) => bucket(options.key, Rules.tokenBucket(options)),
        adaptiveConsume: (options) => adaptive(options.key, Rules.adaptiveConsume(options)),
        adaptiveFeedback: (options) =>
          options.status === 429 && options.retryAfter !== undefined
            ? adaptive(options.key, Rules.rejected(options, options.retryAfter))
            : Effect.void
      }
    })
  )

/** `RateLimiter` for the keys of the cluster that begin with `prefix`. */
export const layer = (options: Options): Layer.Layer<RateLimiter.RateLimiter, never, Client.Client> =>
  Layer.provide(Layer.effect(RateLimiter.RateLimiter, RateLimiter.make), layerStore(options))

const failed = (key: string) => (cause: Batches.Failure): RateLimiter.RateLimiterError =>
  new RateLimiter.RateLimiterError({
    reason: new RateLimiter.RateLimitStoreError({
      message: `could not apply the rate limit ${key}: ${cause.message}`,
      cause
    })
  })
