/** The command by which the leader deletes keys whose timers are over. It keeps those that have changed since. */
import type { Operation } from "@dkv/protocol"
import { empty, fromText } from "../format/Bytes.ts"
import * as Command from "../command/Command.ts"
import type { TimedPut } from "../lease/KeyTimers.ts"

/** `writer` is the prefix from `CallerPrefix`. Without it, the command is denied while authorization is on. */
export const commandOf = (puts: ReadonlyArray<TimedPut>, writer: Uint8Array | undefined): Uint8Array =>
  puts.length === 1
    ? Command.encodeAll(
      [{ _tag: "CompareAndDelete", key: fromText(puts[0]!.key), expected: puts[0]!.revision }],
      writer
    )[0]!
    : Command.encodeTransaction({
      _tag: "Transaction",
      conditions: [],
      success: puts.map(deleteUnchanged),
      failure: []
    }, writer)

const deleteUnchanged = ({ key, revision }: TimedPut): Operation.Transaction => {
  const range = { key: fromText(key), end: empty }
  return {
    _tag: "Transaction",
    conditions: [{ ...range, target: "modRevision", relation: "=", expected: revision }],
    success: [{ _tag: "Delete", ...range }],
    failure: []
  }
}
