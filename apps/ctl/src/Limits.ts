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

/** Without `--timeout`, a member has this long for an erasure, because it copies its state. */
export const eraseMillis = 30 * 60_000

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
export const lineBytesMax = 16 * 1024 * 1024

/** An export of etcd or Consul is one document, which is read into memory. A larger one is refused. */
export const exportBytesMax: number = 256 * 1024 * 1024

/**
 * An import checks all of a pipe before it writes. It keeps so much in memory, and more in a temporary file. A pipe above the second
 * limit is refused.
 */
export const importMemoryBytes: number = 32 * 1024 * 1024
export const importPipeBytesMax: number = 16 * 1024 ** 3

/** An export remembers the times of so many leases. After that, it asks for them again. */
export const exportLeasesMax = 100_000

/** An export asks for the times of so many leases at once. */
export const exportLeaseConcurrency = 64

/** An export fails if a key has lost so many leases in a row while it asked for their times. */
export const exportLeaseAttemptsMax = 10

/** A message has so much of the name of an unknown field. */
export const fieldCharactersMax = 100

/** Longest time to live that members accept. An import checks all of its lines before it writes one. */
export const ttlMillisMax: number = 9_000_000_000 * 1000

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

/**
 * A mirror begins this far above the revision of etcd. At 10 000 changes a second, etcd would need three years to get
 * there. If it does, the mirror stops.
 */
export const mirrorMarginRevisions = 1_000_000_000_000

/**
 * The first page that a mirror reads from etcd has so many keys. Later ones have as many as fit into the target, up to the
 * limit. A page above `mirrorMessageBytesMax` is read again with a part of its keys.
 */
export const mirrorFirstPageKeys = 64
export const mirrorPageKeysMax = 10_000
export const mirrorPageBytesTarget: number = 8 * 1024 * 1024
export const mirrorMessageBytesMax: number = 64 * 1024 * 1024

/** A page has this long at least, because etcd counts all further keys for each one. */
export const mirrorPageMillis = 60_000

/**
 * Changes and bytes in one transaction of a mirror, which leaves room for its position. A larger revision takes several.
 * Each change counts with the overhead.
 */
export const mirrorChangesMax = 1000
export const mirrorBytesMax: number = 3 * 1024 * 1024
export const mirrorOverheadBytes = 64

/** Changes that wait for dkv. Above this limit, further ones wait in etcd. */
export const mirrorBacklogBytesMax: number = 8 * 1024 * 1024

/** A larger revision of etcd is not kept in memory. The mirror copies the keys again instead. */
export const mirrorRevisionBytesMax: number = 128 * 1024 * 1024

/** A mirror asks this often for the revisions of both sides and the leases of etcd. It waits as long after a failure. */
export const mirrorPollMillis = 1000

/** A mirror that is behind, and gets no change for this time, opens its watch again. */
export const mirrorStallMillis = 30_000

/** Questions about leases that a mirror asks at the same time. */
export const mirrorLeaseConcurrency = 64

/** A mirror looks this often for leases to renew. It renews each one after this share of its time. */
export const mirrorRenewalMillis = 250
export const mirrorRenewalShare: number = 1 / 3

/** The time of a lease that has ended in etcd before its keys were copied. The mirror revokes it when it has caught up. */
export const mirrorEndedLeaseMillis = 30_000

/** `mirror --finish` goes on until etcd has had no put for this time. */
export const mirrorQuietMillis = 2000

/** `mirror --compare` looks this often whether the mirror has caught up. */
export const mirrorWaitMillis = 100

/** A comparison lists so many differences, and counts the others. */
export const mirrorDifferencesMax = 100

/** A list of actors or workflows shows so many characters of a payload, a state or an error. JSON has all of them. */
export const shownJsonLengthMax = 80

/** A message has so many bytes of a key. */
export const shownKeyBytesMax = 200

/** The different stacks below the steps of a run, or below a list of failed messages. JSON has all. */
export const shownStacksMax = 5

/** For git to answer whether it ignores a file. After that, the file counts as outside a repository. */
export const gitMillis = 5_000
