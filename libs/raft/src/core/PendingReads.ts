/** Linearizable reads that wait at a leader, and their answers. */
import type { CoreState, PendingRead } from "./CoreState.ts"
import type { LogIndex } from "./Entry.ts"

export { makeReads as make, type PendingRead, type Reads } from "./CoreState.ts"

/**
 * How many reads may wait at a leader. One read stands for all callers of one member. The leader refuses further ones,
 * and their members ask again.
 */
export const waitingReadsMax = 65_536

/** Adds a read. If too many wait already, it is refused, and its member asks again. */
export const wait = (core: CoreState, read: PendingRead): void => {
  if (core.reads.waiting.length < waitingReadsMax) core.reads.waiting.push(read)
  else answer(core, read, -1)
}

/** Answers all reads of a leader that steps down, so that they ask again. */
export const abandon = (core: CoreState): void => {
  release(core, core.reads.waiting, -1)
  release(core, core.reads.confirming, -1)
}

/** Answers the reads with a commit index; -1 means that they have to ask again. */
export const release = (core: CoreState, reads: Array<PendingRead>, index: LogIndex): void => {
  for (const read of reads) answer(core, read, index)
  reads.length = 0
}

/** Answers one read in the same way. */
export const answer = (core: CoreState, { from, id }: PendingRead, index: LogIndex): void => {
  if (from === "") core.out.reads.push({ id, index })
  else core.send(from, { _tag: "ReadIndexReply", term: core.term, id, index })
}
