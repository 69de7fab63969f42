/** How `recipes/Overdraft.ts` marks a transaction. A symbol keeps that out of the public types. */
import type { Operation } from "@dkv/protocol"

const field = Symbol("overdraft")

export const set = <A extends object>(transaction: A, parts: number): A => ({ ...transaction, [field]: parts })

export const copy = (transaction: object, operation: Operation.Transaction): Operation.Transaction =>
  field in transaction ? { ...operation, overdraft: transaction[field] as number } : operation
