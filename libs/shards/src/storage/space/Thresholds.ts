/**
 * How full the store may be for each kind of write. As it fills up, the writers stop in the order of this file. So the work that
 * frees space always has some left.
 *
 *     0 ─────────────────── reserve ──────── limit ───── overdraft
 *                           │ `reserveLeft`  │ `ranks`
 *
 * The runtime keeps the _reserve_ by itself (`Reserve.ts`). The store keeps the _overdraft_ (`Overdraft.ts`). `SpaceLimit` of
 * `@dkv/protocol` has the sizes of both.
 */

/** Below the limit: the share of the reserve that a writer must leave free. */
export const reserveLeft = {
  /** New messages and runs. They are refused. */
  newWork: 1,
  /** The commits of runs, and handlers that send more than their own message frees. They wait. */
  begunWork: 1 / 2,
  /** One run of a runner at a time, so that some run ends (`ReserveLock.ts`). */
  firstRun: 3 / 8,
  /** The results of the steps that were working when their runner began to stop. */
  stop: 1 / 4
} as const

/**
 * Above the limit: the parts of the overdraft that a write may use. Each rank leaves a part for the next one. So a backlog cannot
 * keep a run from being undone, and neither can prevent a kill.
 */
export const ranks = {
  newWork: 0,
  /** The handlers of stored messages and of queues. */
  backlog: 1,
  /** An interrupted run with the children of its undos, the calls of runs, and timers that are due. */
  undo: 2,
  /** The commands `interrupt` and `kill`, the end of a killed run, and what a process needs to start and to own shards. */
  control: 3
} as const

/** New work from the handler of a queue. The other half of that part is for the claims of its queue. */
export const queueHandlerParts: number = ranks.backlog / 2
