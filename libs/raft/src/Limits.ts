/** Every limit of this library, and what happens at it. */

/**
 * Commands of one proposal group, payload bytes of one command, and payload bytes of a group. Larger ones are refused
 * as `TooLarge`. A group is forwarded in one frame, with 4 more bytes per command, so it must stay below the largest
 * frame of the transport (8 MiB in `@dkv/transport`).
 */
export const groupCommandsMax = 65_536
export const commandBytesMax = 4 * 1024 * 1024
export const groupBytesMax = 7 * 1024 * 1024

/**
 * Bytes of the answers to a forwarded group, which are sent in one frame. For answers that do not fit, the caller gets
 * `Unknown` with the message that the command was applied.
 */
export const forwardedAnswersBytesMax = 7 * 1024 * 1024

/**
 * Bytes of such frames that wait at a leader until the transport has room. Each waits until the deadline of its group. For a
 * further one, the caller gets `Unknown`.
 */
export const unsentAnswersBytesMax: number = 512 * 1024 * 1024

/**
 * Open client sessions, and how many sequence numbers a session may use from its lowest unanswered command on. Both are
 * part of the replicated state: with another value the members would disagree. With more sessions, the least recently
 * used one is evicted. Commands beyond the window are refused as `Busy`.
 */
export const sessionsMax = 4096
export const sessionWindowMax = 65_536

/**
 * Bytes of one answer, and of all session records, that are stored for commands that are proposed again. A repeated
 * command whose answer did not fit fails with `Unknown`.
 */
export const sessionAnswerBytesMax = 64 * 1024
export const sessionsBytesMax = 256 * 1024 * 1024

/**
 * Bytes of answers in one session record. Further answers of a batch go into further records. A record is a row of a
 * snapshot, and is sent whole.
 */
export const sessionRecordBytesMax = 1024 * 1024

/** Small records of one session. If there are more, they are merged. */
export const sessionRecordsMax = 64

/** Proposals that wait for an answer on one member, in groups and in payload bytes. More are refused as `Busy`. */
export const proposalsMax = 100_000
export const proposalBytesMax = 64 * 1024 * 1024

/**
 * Groups whose commands are larger than this on average wait in a queue, so that they do not delay small commands. At
 * most so many of their bytes are under way at a time, or one group that is larger. A group that has waited for this
 * share of its timeout is refused as `Busy`.
 */
export const largeCommandBytes = 16 * 1024
export const largeBytesUnderWayMax = 8 * 1024 * 1024
export const largeWaitShare = 0.75

/** Payload bytes that a leader appends beyond its commit index. More are refused as `Busy`. */
export const uncommittedBytesMax = 64 * 1024 * 1024

/**
 * How far a leader's state machine may be behind: committed entries that are not applied, and bytes of appended groups
 * that are not applied, on top of `uncommittedBytesMax`. More are refused as `Busy`. The limit matters when a state
 * machine hangs: a group stays in memory until it is applied, even if its caller got an answer at the deadline.
 */
export { unappliedBytesMax, unappliedEntriesMax } from "./core/Replication.ts"

/**
 * Groups in the log that are not applied yet and whose stages are timed. For further groups, only the first stage is
 * timed.
 */
export const trackedGroupsMax = 100_000

/** Reads that wait for an answer on one member. More are refused as `Busy`. */
export const readsMax = 200_000

/**
 * Reads of all members that wait for a round of the leader. More are refused, and their members ask again after
 * `retryMillis`.
 */
export { waitingReadsMax } from "./core/Read.ts"

/** Changes of membership or leadership that wait for an answer on one member. More are refused as `Busy`. */
export const changesMax = 64

/**
 * Ids of forwarded groups that are stored per member, to ignore repeated frames. A frame that is repeated after more
 * than so many others counts as new.
 */
export const forwardsRememberedMax = 4096

/** Members of a cluster, learners included. Further ones cannot join (`Invalid`). */
export { membersMax } from "./core/Configuration.ts"

/** Events that are kept for a slow observer. Beyond that, it loses the oldest. */
export const eventsMax = 256

/** Unprocessed frames from one peer, in count and bytes. More are dropped, and Raft sends them again. */
export const peerFramesMax = 4096
export const peerFrameBytesMax = 64 * 1024 * 1024

/** Messages that wait until a write is durable. More are dropped, as if the network had lost them. */
export const heldMessagesMax = 4096

/**
 * Groups that a leader has appended and its disk has not written. More are refused as `Busy`. A follower whose disk
 * hangs accepts what `leadersAtOnce` leaders may send, and gets the rest again later.
 */
export const pendingAppendsMax = 100_000

/** The map of waiting groups is copied after this many new ones, unless it holds as many. */
export const proposalsRenewal = 32

/** Unacknowledged appends per peer, in messages and payload bytes. At the limit, the leader waits. */
export const windowMessagesMax = 64
export const windowBytesMax = 8 * 1024 * 1024

/**
 * Limits what a follower accepts before its disk has written anything: the full windows of this many leaders. Further
 * appends are dropped, and sent again.
 */
export { leadersAtOnce } from "./core/Replication.ts"

/**
 * Payload bytes and entries of one append message. A single entry that is larger is sent alone. Entries have their own
 * limit, because even empty ones take room in a frame.
 */
export const messageBytesMax = 1024 * 1024
export const messageEntriesMax = 65_536

/** If no append has carried a new commit index to a follower after this time, a heartbeat does. An idle leader waits less. */
export const commitDelayMillis = 5

/** Commands and payload bytes applied in one batch. */
export const applyEntriesMax = 4096
export const applyBytesMax = 4 * 1024 * 1024

/**
 * Entries kept in memory for members that are slow to acknowledge them, in count and payload bytes, on top of those not
 * applied yet. Older ones are read from the log. Entries that were appended or received together leave memory together,
 * once all of them may.
 */
export const cacheEntriesMax = 20_000
export const cacheBytesMax = 8 * 1024 * 1024

/** The same for entries that are durable and not applied yet, when the state machine is behind. */
export const cacheBacklogEntriesMax = 200_000
export const cacheBacklogBytesMax = 64 * 1024 * 1024

/** Log bytes, and time, after which the applied state is made durable and the log is shortened. */
export const compactAfterBytes = 64 * 1024 * 1024
export const compactAfterMillis = 30_000

/** How often the two conditions are checked while the log grows. */
export const compactCheckMillis = 250

/** Rounds of heartbeats whose send time a leader stores. An answer to an older one does not renew its lease. */
export { roundsRememberedMax } from "./core/Lease.ts"

/**
 * Applied entries kept in the log for members that are slightly behind. It keeps fewer while it takes more than twice
 * `compactAfterBytes`.
 */
export const trailingEntries = 10_000

/** Snapshot chunks that are sent and not yet acknowledged. */
export const snapshotWindowChunks = 4

/**
 * The log keeps so many further payload bytes for a peer that catches up. For the receiver of a snapshot it keeps four
 * times as many, or four times the size of that snapshot. Beyond that, the peer needs a new snapshot.
 */
export const snapshotPinBytesMax = 256 * 1024 * 1024

/** Snapshot bytes sent per second to one peer, so that a transfer leaves bandwidth for the other members. */
export const snapshotBytesPerSecond = 64 * 1024 * 1024

/** A delayed sender may send faster to catch up on this much time, at most. */
export const snapshotCatchUpMillis = 50

/**
 * After this long without progress, the sender of a snapshot asks the receiver for its position. After
 * `snapshotRetriesMax` such silences, in which heartbeats had no answer either, the transfer fails.
 */
export const snapshotSilenceMillis = 2000
export const snapshotRetriesMax = 5

/** Pause after a failed or refused snapshot transfer, before the next one to the same member. */
export const snapshotPauseMillis = 2000

/** A proposal or read that found no leader is tried again after this long. */
export const retryMillis = 50

/**
 * If the leader has not answered a request for a read index after this long, the member asks again. A late answer to
 * the first request still counts.
 */
export const readRetryMillis = 500

/**
 * Reads in requests that were repeated, counted once per request. Beyond that, answers to the oldest requests are
 * ignored.
 */
export const lateReadsMax = 1_000_000

/** Timeout of a call that sets none. */
export const callTimeoutMillis = 5000

/** The longest timeout of a call, about 25 days. Longer ones, and infinite ones, count as this. */
export const callTimeoutMillisMax = 0x7fff_ffff

/** At most one log line in this time about frames that could not be decoded. */
export const malformedReportMillis = 10_000

/**
 * Size of the blocks in which the snapshot of a volatile state machine is stored and sent. A block above the second
 * limit is refused as `Foreign`.
 */
export const snapshotBlockBytes = 256 * 1024
export const snapshotBlockBytesMax = 4 * 1024 * 1024

/**
 * One chunk of state from a volatile state machine. A chunk is whole in memory when it is restored. A larger one stops
 * the member: return smaller chunks.
 */
export const stateChunkBytesMax = 64 * 1024 * 1024

/** The metrics show the slowest write of the log for one to two of these. */
export const slowestSyncMillis = 60_000
