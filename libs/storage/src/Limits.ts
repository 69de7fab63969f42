/**
 * All limits of this library, and what happens when each is reached. Sizes are in bytes unless the name says otherwise.
 */

/**
 * Size of a log segment. If the next batch would exceed it, the log starts a new segment. A single larger batch gets
 * its own segment.
 */
export const segmentBytes = 64 * 1024 * 1024

/**
 * The log file grows in steps of this size. A batch that passes the end of the file also writes zeros up to the next
 * step. Later batches overwrite these zeros. That is faster, because the size of the file does not change.
 */
export const growthBytes = 256 * 1024

/** Files that RocksDB keeps open for a state. At the limit, it closes one before it opens another. */
export const stateOpenFilesMax = 512

/**
 * Largest file of the log, because record offsets have 32 bits. A batch that would exceed it is a defect (`die`).
 * Callers limit their batches to much less.
 */
export const segmentBytesMax = 0xffff_ffff

/** The buffer for encoding batches is reused up to this size. A larger one is dropped after use. */
export const writeBufferBytes = 4 * 1024 * 1024

/** Size of one read from a log file, unless a single record is larger. A longer range needs several reads. */
export const readBytes = 4 * 1024 * 1024

/**
 * Two records are read together if there are at most this many unneeded bytes between them. Otherwise they need two
 * reads.
 */
export const readGapBytes = 16 * 1024

/** Recovery reads the log in windows of this size. For a larger record the window grows. */
export const recoveryWindowBytes = 1024 * 1024

/** After this many milliseconds without a batch, the log writes a sync mark for the last batch. */
export const idleMarkMillis = 50

/** Longest candidate name in a vote, in UTF-8 bytes. A longer one is a defect (`die`). */
export const voteBytesMax = 255

/**
 * Rows that one step of a RocksDB iterator reads, and their maximum size together. A longer scan takes several steps.
 * All rows of a step are in memory at the same time. So a scan without `rowBytesMax` reads as few rows per step as if
 * each had `scanRowBytes`.
 */
export const scanStepRows = 256
export const scanStepBytes = 24 * 1024 * 1024
export const scanRowBytes = 1536 * 1024

/**
 * Changes that are passed to RocksDB without a pause. A larger batch is passed in several parts, and then written as
 * one.
 */
export const writeStretchRows = 8192

/**
 * Batches that a RocksDB store accepts without a flush. At the limit it flushes, and the next batch waits. At most
 * 65536.
 */
export const ringBatches = 16_384

/**
 * Long scans that a RocksDB store runs at the same time. Others wait. Each scan can use a thread of the pool that also syncs
 * the log.
 */
export const scansMax = 4

/** The pause between two readings of the properties of RocksDB for the metrics. */
export const propertiesSampleMillis = 5000

/** RocksDB's text log is emptied if it takes more disk space than this. That is checked at this interval. */
export const textLogBytesMax = 16 * 1024 * 1024
export const textLogCheckMillis = 10 * 60_000

/** Size of the file that names a snapshot that is being installed. A longer file is not valid and is ignored. */
export const pendingSnapshotBytesMax = 100

/** What RocksDB may write while it opens a database. When that fails, as much is written to find out whether the disk is full. */
export const trialBytes = 64 * 1024 * 1024

/** One page of a copy of the state. Writes wait while it is copied. */
export const copyRowsMax = 256
export const copyBytesMax = 1024 * 1024

/** A copy of the state ends before it leaves less free space than this. */
export const copyReserveBytes = 256 * 1024 * 1024
