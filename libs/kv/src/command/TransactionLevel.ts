/** The cluster level that a transaction needs. */
import type { Operation } from "@dkv/protocol"

export const of = (_transaction: Operation.Transaction): number => 2
