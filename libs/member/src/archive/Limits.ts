/** The sizes and times of a continuous backup. */

const minute = 60_000
const day = 24 * 60 * minute
const mebibyte = 2 ** 20

/** New entries are uploaded this often. */
export const roundMillis = 1000

/** A writer without new entries appends a record this often. */
export const heartbeatMillis = 30_000

/** After this time without a record, the last writer counts as gone. It has then missed two heartbeats. */
export const silenceMillis = 75_000

/** A member that waits for that looks this often. */
export const lookMillis = 2000

/** The longest pause after a failure. */
export const retryMillisMax = 10_000

/** A writer looks at the end of the history this often, even if its appends succeed. So it notices a bucket that was emptied. */
export const checkMillis: number = minute

/** It lists the objects that a restore would need this often. */
export const auditMillis: number = 10 * minute

/** The search for the end and its bases passes over so many damaged records. */
export const damagedRecordsMax = 20

/** A member with data waits this long for the bucket before it serves. */
export const startMillis = 3000

/** A member that stops waits this long for its last upload. */
export const stopMillis = 3000

export const windowMillis: number = 7 * day

/** A base is due after this time. */
export const baseMillisMax: number = day

/** Before that, it is due once the records since the last one weigh as much as it does, but not below these. */
export const baseMillisMin: number = 10 * minute
export const baseWeightMin: number = 256 * mebibyte

/** After a base that has failed, unless the entries cannot go on without one. */
export const baseRetryMillis: number = minute

/** To fetch a record takes about as long as to fetch so many bytes. */
export const recordWeight: number = 64 * 1024

/** The entries of one record, unless one is larger. Also about the size of a part of a base. */
export const objectBytes: number = 4 * mebibyte

/** The times that one record has. */
export const recordMarksMax = 3600

/** The times that a member keeps for entries which wait. Older entries count as written at the oldest time. */
export const marksMax = 86_400

/** The log keeps entries for the bucket up to this size. After that, the backup goes on with a new base. */
export const logBytesMax: number = 2048 * mebibyte

/** The objects that a restore fetches ahead, or that a writer removes at once. */
export const requestsMax = 8

/** A restore and a base try each object this often. */
export const attemptsMax = 5

/** The clusters that a record names as replaced. */
export const formerClustersMax = 100
