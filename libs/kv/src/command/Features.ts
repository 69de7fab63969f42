/**
 * The cluster level from which on all members know a feature (`ClusterLevel` of @dkv/raft). Its commands and messages
 * must not be sent before. `TransactionLevel` tells which level the steps of a transaction need.
 */
export const levels = {
  transactions: 2,
  compaction: 2,
  historyLimit: 2,
  skip: 2,
  space: 2,
  users: 2,
  comparison: 2,
  largeRemovals: 3,
  extendedTransactions: 3,
  answerLimits: 3,
  alarms: 3,
  /** Members of level 2 know the command, but not the limit that a caller's number needs. */
  requestedSkip: 3
} as const

export type Feature = keyof typeof levels
