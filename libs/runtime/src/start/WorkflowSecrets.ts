/** The secrets of all workflows in the memory of a process, so that a start needs no read. See `Seeds.ts` of the workflows. */
import { Effect, Random, type Scope } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import { persistently } from "@dkv/shards/base/Retries"
import * as PrefixCache from "@dkv/shards/placement/PrefixCache"
import type { Store } from "@dkv/shards/storage/Store"
import { newSeed } from "@dkv/workflows/body/TurnServices"
import type * as Format from "@dkv/workflows/journal/Format"
import * as Seeds from "@dkv/workflows/requests/Seeds"
import type { Takeover } from "../takeover/Takeover.ts"

export interface WorkflowSecrets {
  /** Gives a start its seed. */
  readonly stamp: (start: Format.Row) => Format.Row
  /** Stores a secret whenever a workflow has none, until the scope closes. So a backup has it before the first run. */
  readonly provide: (name: string, takeover: Takeover) => Effect.Effect<void, never, Scope.Scope>
}

export const make = Effect.fnUntraced(function*(store: Store): Effect.fn.Return<WorkflowSecrets, never, Scope.Scope> {
  const { layout } = store
  const cache = yield* PrefixCache.make(store, layout.secrets)
  yield* cache.keys

  const provide: WorkflowSecrets["provide"] = Effect.fnUntraced(function*(name, takeover) {
    const key = layout.secret(name)
    const create = Effect.flatMap(Effect.service(Random.Random), (random) => Seeds.create(store, name, newSeed(random)))
    // A full store may delete it again before the watch has shown it.
    const untilKnown = Effect.timeoutOption(cache.until((keys) => keys.has(key)), Limits.tickMillis)
    // An older runner would ignore the seeds, and remove runs without a change of the secret.
    if (!cache.now().has(key) && !takeover.isWaiting()) yield* Effect.ignore(Effect.andThen(create, untilKnown))
    const whenMissing = Effect.all([
      cache.until((keys) => !keys.has(key)),
      takeover.tenure,
      persistently(`store the secret of ${name}`)(create),
      untilKnown
    ])
    yield* Effect.forkScoped(Effect.forever(whenMissing))
  })

  return { stamp: (start) => Seeds.stamp(start, cache.now().get(Seeds.keyOf(layout, start.envelope.address))), provide }
})
