/** Limits of the command itself. The members decide the limits of keys, values and replies. */
import { Limits as WireLimits } from "@dkv/protocol"

/** Longest value that `set KEY -` reads. A longer one is refused before it is sent; members would refuse it too. */
export const stdinBytesMax = 16 * 1024 * 1024

/** Rows per page of `range`. */
export const pageRows = 1000

/** Longest key that members accept. It bounds the end of a range, and the keys of an import. */
export const keyBytesMax: number = WireLimits.keyBytesMax

/** Longest value that members accept. An import checks all of its values before it writes one. */
export const valueBytesMax: number = WireLimits.valueBytesMax

/**
 * If a call has no reply after the first time, its endpoints are checked. The check is repeated at the second interval
 * until the call ends.
 */
export const suspicionMillis = 400
export const suspicionAgainMillis = 1500

/** Wait before a call about members or settings is repeated because it reached no member. */
export const reconnectMillis = 250

/** Timeout of each request of that check. */
export const diagnosisMillis = 1000

/** How long the last check may take after the deadline of the command. A member that hangs does not answer it. */
export const lastLookMillis = 300

/** Endpoints and members whose status is requested at the same time. */
export const statusConcurrency = 16

/** Without `--timeout`, a member has this long for its hash, because it reads all keys. */
export const hashMillis = 300_000

/** Without `--timeout`, `status` waits so long for a member that the cluster lists and the user has not given. */
export const listedMemberMillis = 2000

/** A command that takes long shows its progress this often. */
export const progressMillis = 2000

/**
 * Lines that an import writes at once, and their keys and values in bytes; the last line may exceed them. It continues
 * when all of them are written, and each must be written before the timeout.
 */
export const importGroup = 500
export const importGroupBytes: number = 2 * 1024 * 1024

/** A longer line of an import is refused. The largest value has 1.5 MiB, and escapes make it up to six times as long. */
export const lineCharactersMax = 16 * 1024 * 1024

/** An export of etcd or Consul is one document, which is read into memory. A larger one is refused. */
export const exportBytesMax: number = 256 * 1024 * 1024

/** An import prints so many different warnings, and so much of the name of an unknown field. */
export const importWarningsMax = 20
export const fieldCharactersMax = 100

/** Longest time to live that members accept. An import checks all of its lines before it writes one. */
export const ttlMillisMax: number = 9_000_000_000 * 1000

/**
 * There is a warning about a shorter time without a unit, which was probably meant in seconds: for calls, for the silence
 * of a dead member, and for history and logins.
 */
export const doubtfulMillis = 100
export const doubtfulSilenceMillis = 10_000
export const doubtfulLongMillis = 1_000_000

/** There is a warning about a smaller limit of space without a unit. */
export const doubtfulBytes = 1_000_000

/** A killed command leaves its temporary file. The next command removes it if it has not changed for this time. */
export const oldPartMillis: number = 60 * 60 * 1000

/** A program that does not end this long after SIGTERM gets SIGKILL. */
export const childStopMillis = 10_000

/** While the processes of a program end, they are looked up this often. */
export const childPollMillis = 50

/** A process that still runs this long after SIGKILL is named in a warning, and the command ends. */
export const childKillMillis = 1000

/** A longer value is not put into the environment of a program. With escapes it would be four times as long. */
export const variableBytesMax = 16 * 1024

/** A command that waits looks this often whether the cluster still serves. */
export const reportMillis = 10_000

/**
 * The program below a lock gets SIGTERM when its lease was not renewed for so long that only this share of its time is
 * left, and SIGKILL at its end. So it has ended before another program gets the lock.
 */
export const graceShare: number = 1 / 3

/** Leases are at least this long. */
export const leaseMillisMin = 2000

/** After this time, a command says that it waits for a lock. */
export const noticeMillis = 2000

/** With `--timeout`, a gossip command tries its control addresses again after this pause. */
export const gossipRetryMillis = 200

/** A shorter beginning of an id revokes nothing, because it may be a slip. */
export const grantDigitsMin = 4
