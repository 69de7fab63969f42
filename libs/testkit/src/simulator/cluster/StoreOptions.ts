/** The key-value state machine with other limits of memory at each start. Members with different limits must agree. */
import { KvStateMachine, Limits } from "@dkv/kv"
import { Effect, Layer, Random } from "effect"

const draw: Effect.Effect<KvStateMachine.Options> = Effect.all({
  indexBytesMax: Random.choice([0, 3 * Limits.indexPageBytes, Limits.indexBytesMax] as const),
  cacheBytesMax: Random.choice([4 * Limits.cacheRowOverheadBytes, Limits.cacheBytesMax] as const),
  removalKeysMax: Random.choice([2, 20, Limits.batchRowsMax] as const)
})

export const stateMachine: ReturnType<typeof KvStateMachine.layer> = Layer.unwrap(
  Effect.map(draw, KvStateMachine.layer)
)
