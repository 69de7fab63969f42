/**
 * Ends the leases of all runners and callers when a new cluster continues old data. A runner keeps actors and workflows in memory while it has
 * the locks of their shards. If the old locks stayed:
 *
 * - A runner that has outlived the restore would write states from the lost history on top of the restored ones.
 * - The copy of a drill would send its calls to the runner of the original.
 * - A runner that has taken over from an older layout since the backup would own shards beside the older runners.
 *
 * The keys are those of `Layout.ts` in `libs/runtime`, below any prefix. All other leases stay.
 */
import { Command, KvReader } from "@dkv/kv"
import type { StateMachine } from "@dkv/raft"
import { Effect } from "effect"

/** The commands that revoke them. */
export const revocations: Effect.Effect<ReadonlyArray<Uint8Array>, StateMachine.StateMachineError, KvReader> = Effect
  .gen(function*() {
    const leases = (yield* KvReader).leases?.()
    const commands: Array<Uint8Array> = []
    for (const id of Array.from(leases?.openAbove(undefined) ?? [])) {
      const prefix = prefixOfProcess([...leases!.get(id)!.keys])
      if (prefix === undefined || !(yield* isApplication(prefix))) continue
      const success = [{ _tag: "Revoke", id } as const]
      commands.push(Command.encodeTransaction({ _tag: "Transaction", conditions: [], success, failure: [] }))
    }
    return commands
  })

/** Each process takes a number before it does anything else. A key has one character per byte. */
const prefixOfProcess = (keys: ReadonlyArray<string>): string | undefined =>
  keys.flatMap((key) => /^(.*)machine\/(?:leased\/)?\d+$/s.exec(key)?.[1] ?? [])[0]

/** Other programs may have keys with such names too. */
export const isApplication = Effect.fnUntraced(function*(prefix: string) {
  const key = Buffer.from(`${prefix}settings`, "latin1")
  const [found] = yield* (yield* KvReader).read([{ key, end: new Uint8Array(), limit: 1, reverse: false }])
  return found?._tag === "Range" && found.kvs.some(({ value }) => Buffer.from(value).includes(`"shardsPerGroup":`))
})
