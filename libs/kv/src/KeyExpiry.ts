/** The command by which the leader deletes keys whose timers are over. It keeps those that have changed since. */
import type { Operation } from "@dkv/protocol"
import { empty, fromText } from "./Bytes.ts"
import * as Command from "./Command.ts"
import type { TimedPut } from "./KeyTimers.ts"

export const commandOf = (puts: ReadonlyArray<TimedPut>): Uint8Array =>
  puts.length === 1
    ? Command.encode({ _tag: "CompareAndDelete", key: fromText(puts[0]!.key), expected: puts[0]!.revision })
    : Command.encodeTransaction({
      _tag: "Transaction",
      conditions: [],
      success: puts.map(deleteUnchanged),
      failure: []
    })

const deleteUnchanged = ({ key, revision }: TimedPut): Operation.Transaction => {
  const range = { key: fromText(key), end: empty }
  return {
    _tag: "Transaction",
    conditions: [{ ...range, target: "modRevision", relation: "=", expected: revision }],
    success: [{ _tag: "Delete", ...range }],
    failure: []
  }
}
