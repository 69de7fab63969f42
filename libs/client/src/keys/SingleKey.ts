/** The read of one key. */
import { Bytes as WireBytes, type Operation } from "@dkv/protocol"
import * as KeyText from "../arguments/KeyText.ts"
import type { Bytes } from "./Range.ts"

export const read = (key: Bytes, revision?: number): Operation.Range => {
  const range = { _tag: "Range", key: KeyText.bytesOf(key), end: WireBytes.empty, limit: 1, reverse: false } as const
  return revision === undefined ? range : { ...range, details: { revision } }
}

/** Whether a read had no room for its first key. That key exists, although the result has none. */
export const isCut = (result: Operation.StepResult): boolean =>
  result._tag === "Transaction"
    ? result.results.some(isCut)
    : result._tag === "Range" && result.more && result.kvs.length === 0
