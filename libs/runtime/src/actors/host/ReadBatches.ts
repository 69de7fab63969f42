/** Reads in batches the keys that actors need before they can run. Those of one turn of the event loop are one read. */
import type { Client } from "@dkv/client"
import { Effect, Option, Queue } from "effect"
import type { Scope } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import { persistently } from "@dkv/shards/base/Retries"
import type { Store } from "@dkv/shards/storage/Store"

export type Found = ReadonlyMap<string, Client.KeyValue | undefined>

export type Load = (keys: ReadonlyArray<string>, use: (found: Found) => void) => void

export interface ReadBatches {
  readonly load: Load
  /** Those that wait for a read. */
  readonly size: () => number
}

export const make = Effect.fnUntraced(function*({ client }: Store): Effect.fn.Return<ReadBatches, never, Scope.Scope> {
  const wishes = yield* Queue.unbounded<Parameters<Load>>()
  const round = Effect.gen(function*() {
    const some = yield* Queue.takeBetween(wishes, 1, Limits.pageMax)
    const keys = some.flatMap(([keys]) => keys)
    const { kvs } = yield* persistently("read the states of actors")(client.getMany(keys))
    const found = new Map(keys.map((key, at) => [key, Option.getOrUndefined(kvs[at]!)]))
    for (const [, use] of some) use(found)
  })
  yield* Effect.forkScoped(Effect.forever(round, { disableYield: true }))
  return { load: (...wish) => void Queue.offerUnsafe(wishes, wish), size: () => Queue.sizeUnsafe(wishes) }
})
