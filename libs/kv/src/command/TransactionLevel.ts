/** The cluster level that a transaction needs. */
import { Operation } from "@dkv/protocol"
import { levels } from "./Features.ts"

export const of = (transaction: Operation.Transaction): number =>
  Operation.hasWideLease(transaction) ? levels.wideLeases : levels.transactions
