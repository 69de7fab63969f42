/** Takes the transactions that only read out of a group, so that they need no entry in the log. */
import { Operation } from "@dkv/protocol"
import { Effect } from "effect"
import type { Kv } from "../KvService.ts"
import { stampOf } from "../propose/Partition.ts"
import type { Transaction, TransactionResult } from "../Types.ts"
import type { Read } from "./Reads.ts"

export type Transact = NonNullable<Kv["Service"]["transact"]>

export const aroundLog =
  (throughLog: Transact, read: Read<Transaction, TransactionResult>): Transact => (all, options) => {
    const reading = all.map((transaction) => Operation.onlyReads(transaction) || undefined)
    if (!reading.includes(true)) return throughLog(all, options)
    const { consistency = "linearizable", session, ...rest } = options
    const reads = read(all.filter((_, at) => reading[at]), { ...rest, consistency })
    if (!reading.includes(undefined)) return reads
    return Effect.gen(function*() {
      const stamp = stampOf(session, reading)
      const writes = all.filter((_, at) => reading[at] === undefined)
      const written = (yield* throughLog(writes, stamp === undefined ? rest : { ...rest, session: stamp })).values()
      // The writes have taken effect, so a read that fails must not fail their group.
      const found = (yield* Effect.catch(
        reads,
        ({ message, reason }) => Effect.succeed(all.map((): TransactionResult => ({ _tag: "Failed", reason, message })))
      )).values()
      return reading.map((reads) => (reads === true ? found : written).next().value!)
    })
  }
