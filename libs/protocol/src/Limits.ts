/**
 * All limits of the native protocol, and what happens when each is reached. Limits that close a connection must be the
 * same on both sides, so they are part of the protocol version.
 */

/**
 * Largest request frame. For a larger one the server sends a `TooLarge` notice and closes the connection, so clients
 * must send smaller batches. A follower forwards all operations of one read to the leader in one message, which has to
 * fit into a frame between members.
 */
export const requestBytesMax = 4 * 1024 * 1024

/** A longer key is refused as `KeyTooLarge`, and a longer value as `ValueTooLarge`. That of values is etcd's default. */
export const keyBytesMax: number = 8 * 1024
export const valueBytesMax: number = 1536 * 1024

/** Operations in one frame. A frame with more is malformed and closes the connection. */
export const operationsPerFrameMax = 8192

/** Transactions within transactions. A batch with more levels is malformed. */
export const transactionLevelsMax = 16

/**
 * A transaction with more conditions and operations in all, with those of the transactions in it, is refused as
 * `TransactionInvalid`. The time that it takes to check them grows with the square of their number.
 */
export const transactionPartsMax = 4096

/** The keys that `getMany` reads in one transaction, or at the same time. */
export const manyKeysMax = 1024

/** The highest id of a lease that is a number. See `LeaseId` for the others. */
export const leaseIdMax: number = 2 ** 52 - 1

/** The highest revision that a caller can skip to. A higher one is refused, so that revisions stay safe integers. */
export const skipTargetMax: number = 2 ** 52

/** Bytes of keys in one answer about a lease. */
export const leaseKeysBytes = 64 * 1024

/** Leases in one call that renews them, and ids in one answer. A call with more is refused. */
export const leaseRenewalsMax = 4000

/** Largest frame of a client that watches keys. A larger one closes the connection. */
export const watchFrameBytesMax = 64 * 1024

/** Runs of sequence numbers in one frame. The count has one byte. */
export const runsPerBatchMax = 255

/**
 * Target size of a reply. Results that would exceed it are replaced by `AnswerTooLarge`, and the client repeats those
 * operations in a smaller batch. A single result must be smaller than this.
 */
export const replyBytesTarget = 16 * 1024 * 1024

/**
 * Largest reply frame. For a larger one the client closes the connection. It leaves room for the longest possible
 * messages above the target.
 */
export const replyBytesMax = 32 * 1024 * 1024

/** Keys and values in the result of a transaction. This affects results, so all members must have the same. */
export const transactionAnswerBytesMax: number = 4 * 1024 * 1024

/**
 * The sum of `BatchReply.answerBound` over the transactions of a batch. It fits into the one frame
 * in which a leader answers a follower. A member may refuse a batch with more as `AnswerTooLarge`.
 */
export const answerBoundsMax: number = 6.5 * 1024 * 1024

/** A range with a limit up to this is short, and does not wait for scans. */
export const shortRangeKeysMax = 16

/** Keys in one piece of a range that is read as a stream. A piece also ends at 4 MiB. */
export const pieceKeysMax = 10_000

/**
 * A range in the order of versions or values is sorted in runs of this many bytes, in which each key
 * counts with the overhead.
 */
export const sortedBytesMax: number = 8 * 1024 * 1024
export const sortedOverheadBytes = 128

/**
 * Keys that a search in the queue of a lock reads first: a place and the one before it. If other keys are below the name, it goes on
 * with a page of the second size, and then with ever larger ones.
 */
export const lockFirstKeys = 2
export const lockPageKeys = 16

/**
 * The room for the keys in the result of a transaction (`AnswerLimits`). Those that wait together divide `shared`, and each gets
 * between `least` and `first`. One that needs more is sent again with `growth` times as much, and above `last` without a limit.
 */
export const answerLimitBytes = {
  shared: 4 * 1024 * 1024,
  least: 8 * 1024,
  first: 64 * 1024,
  growth: 16,
  last: 192 * 1024
} as const

/** Longest message in an error or notice. A longer one is cut. */
export const messageBytesMax = 1024

/** First size of the buffer for an unfinished frame. It doubles as bytes arrive. */
export const partialFrameBytes = 64 * 1024

/** Largest frame of an admin call (RPC). A larger one closes the connection. Replies may have `replyBytesMax`. */
export const rpcFrameBytesMax = 256 * 1024

/** Bytes of names and keys in one part of the list of users and roles. The rest follows in further parts. */
export const accessPartBytes = 64 * 1024

/**
 * Bytes of a backup in one message of an admin call. The next message is sent when the client has received this one.
 */
export const backupMessageBytes = 128 * 1024

/** Largest part of a backup. A file with a larger one counts as damaged. */
export const backupPartBytesMax = 8 * 1024 * 1024

/** Unread bytes in an in-process connection. At the limit the writer waits. */
export const loopbackBytesMax = 1024 * 1024

/** Longest timeout in a batch. A batch with a longer one is malformed. The server may have a lower limit. */
export const timeoutMillisMax = 0x7fff_ffff

/** The name of a user, and a password, in UTF-8. Longer ones are refused. A token has exactly this length. */
export const userBytesMax = 128
export const passwordBytesMax = 512
export const tokenBytes = 32

/** A member that admits only its own system user sends a challenge, and the client replies with a proof. */
export const challengeBytes = 16
export const proofBytes = 32

/** A client whose login is longer is refused. */
export const loginBytesMax: number = 1 + proofBytes + 2 + tokenBytes + userBytesMax + passwordBytesMax

/** From this share of its limit on, the store counts as nearly full. */
export const spaceWarningShare = 0.8

/** A disk counts as nearly full with less free space than this, or than the size of the store. */
export const diskFreeBytesMin: number = 512 * 1024 * 1024

/** A disk counts as slow after a sync of this time, which is half of the default election timeout. */
export const slowSyncMillis = 500

/** A member counts as behind if it has not applied so many committed entries. */
export const behindEntries = 20_000

/** A backup counts as overdue this long after two intervals without a success. A large backup takes minutes. */
export const backupLateMillis: number = 10 * 60_000

/** A continuous backup counts as behind above this lag. */
export const backupLagMillisMax = 60_000

/** The same while its uploads fail. A single failure is usual, and is followed by another attempt. */
export const failingBackupLagMillisMax = 15_000
