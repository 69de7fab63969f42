/** The cluster level that a transaction needs. */
import type { Operation } from "@dkv/protocol"
import * as Features from "./Features.ts"

export const of = (transaction: Operation.Transaction): number =>
  transaction.answerBytesMax === undefined ? Features.levels.transactions : Features.levels.answerLimits
