/** The cluster level that a transaction needs. */
import { Operation } from "@dkv/protocol"
import { SpaceLimit } from "@dkv/protocol/internal"
import { levels } from "./Features.ts"

export const of = (transaction: Operation.Transaction): number =>
  Math.max(
    transaction.overdraft === undefined ? levels.transactions : SpaceLimit.overdraftLevel,
    transaction.answerBytesMax === undefined ? levels.transactions : levels.answerLimits,
    Operation.isExtended(transaction) ? levels.extendedTransactions : levels.transactions
  )
