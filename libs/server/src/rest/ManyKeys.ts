/** Reads as many keys of a list as fit into one answer, at one revision. */
import { type Operation, Limits as WireLimits } from "@dkv/protocol"
import { Effect } from "effect"
import { type Keys, single, transactionOf } from "../backend/keys/Keys.ts"
import type { BackendError } from "../BackendError.ts"

export interface FirstKeys {
  readonly revision: number
  /** One for each of the first keys, and undefined for a key that does not exist. */
  readonly kvs: ReadonlyArray<Operation.KeyValue | undefined>
}

/** Without `revision`, it reads the newest one. */
export const readFirst = (
  calls: Keys,
  keys: ReadonlyArray<Uint8Array>,
  revision: number | undefined,
  consistency: Operation.Consistency
): Effect.Effect<FirstKeys, BackendError> => {
  const first = keys.slice(0, WireLimits.manyKeysMax)
  const success = first.map((key) => ({ ...single(key), details: { revision } }))
  return calls.run(transactionOf({ success }), consistency).pipe(
    Effect.map((result): FirstKeys => ({
      revision: revision || result.revision,
      kvs: result.results.map((each) => (each as Operation.RangeResult).kvs[0])
    })),
    Effect.catchIf(
      ({ reason }) => reason === "AnswerTooLarge" && first.length > 1,
      () => readFirst(calls, first.slice(0, first.length >> 1), revision, consistency)
    )
  )
}
