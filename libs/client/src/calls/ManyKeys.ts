/** Reads any number of single keys at one revision. */
import { Limits as WireLimits, type Operation } from "@dkv/protocol"
import { Effect, Option } from "effect"
import type { ReadOptions } from "../arguments/CallOptions.ts"
import type { ClientError } from "../ClientError.ts"
import type { ManyKeys, Service } from "../ClientService.ts"
import * as Limits from "../Limits.ts"
import type { Bytes } from "../keys/Range.ts"
import * as Transaction from "../keys/Transaction.ts"

type Read = Effect.Effect<ManyKeys, ClientError>

export interface Needs {
  readonly transact: Service["transact"]
  /** The result of reading one key. */
  readonly readKey: (key: Bytes, options: ReadOptions) => Effect.Effect<Operation.RangeResult, ClientError>
}

/** A transaction takes one round trip, but has limits. Single reads have none, and read old revisions at any level. */
export const get = (needs: Needs, keys: ReadonlyArray<Bytes>, options: ReadOptions = {}): Read => {
  const isShort = keys.length <= WireLimits.manyKeysMax &&
    keys.reduce((sum, key) => sum + key.length, 0) <= Limits.manyKeysLengthMax
  return (options.revision === undefined && isShort) || keys.length === 0
    ? Effect.catchIf(
      inTransaction(needs, keys, options),
      ({ detail }) => detail === "AnswerTooLarge",
      () => oneByOne(needs, keys, options)
    )
    : oneByOne(needs, keys, options)
}

const inTransaction = ({ transact }: Needs, keys: ReadonlyArray<Bytes>, options: ReadOptions): Read =>
  Effect.map(
    transact({ then: Object.fromEntries(keys.map((key, at) => [at, Transaction.get(key)])) }, options),
    ({ results, revision }) => ({ revision: options.revision || revision, kvs: Object.values(results) })
  )

/** The client sends these reads in batches, and divides a batch whose answer is too large. */
const oneByOne = Effect.fnUntraced(function*(
  { readKey }: Needs,
  keys: ReadonlyArray<Bytes>,
  options: ReadOptions
): Effect.fn.Return<ManyKeys, ClientError> {
  const first = yield* readKey(keys[0]!, options)
  const revision = options.revision || first.revision
  const others = yield* Effect.forEach(keys.slice(1), (key) => readKey(key, { ...options, revision }), {
    concurrency: WireLimits.manyKeysMax
  })
  return { revision, kvs: [first, ...others].map(({ kvs }) => Option.fromNullishOr(kvs[0])) }
})
