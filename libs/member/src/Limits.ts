/** All limits of this library, with what happens when they are reached. */

/** Time to wait for an answer from a peer port. After that, the member counts as not answering in this round. */
export const probeTimeoutMillis = 1000

/**
 * Time to wait until the leader has committed a request to join. After that, the member checks again whether it was
 * added.
 */
export const joinTimeoutMillis = 5000

/**
 * Wait between two rounds of requests. It doubles from the first value to the second, with jitter. The number of rounds
 * has no limit.
 */
export const roundDelayMillis = 100
export const roundDelayMillisMax = 2000

/**
 * Time after which `--force-new-cluster` takes effect. A member that has not answered until then counts as lost, not as
 * starting.
 */
export const forceAfterMillis = 10_000

/** A member that is alone in its list listens this long before it founds a cluster. Its former peers would dial once a second. */
export const formerPeersMillis = 1500

/**
 * Clients wait this long for a member that looks for its cluster or opens its data. Most members are done sooner. After
 * that, probes are answered and calls are refused.
 */
export const waitingPortMillis = 300

/** A waiting member repeats its log line this often while the reason stays the same. */
export const reminderMillis = 60_000

/**
 * A member whose place is in use by another process for this many election timeouts does not ask for it again until it
 * is restarted. An owner that stops takes less than that, even if it needs its 20 s.
 */
export const namesakeElectionTimeouts = 30

/** The share of the memory of the machine, or of its container, that the index of the keys may take. */
export const packedRowsShare = 0.125

/** How often a member without a leader asks the others for the members of the cluster. */
export const contactsMillis = 1000

/**
 * After this many rounds in a row in which a member without a leader finds a leader that has its right address, it logs
 * that the leader cannot connect to it.
 */
export const unreachedRoundsMax = 15

/**
 * How often a member asks the others whether it was removed, while it has no leader or is not in its own configuration. It asks
 * silent members as often whether its cluster was replaced.
 */
export const removalCheckMillis = 2000

/** The longest list of members to start with. A longer `--initial-cluster` is refused. */
export const initialMembersMax = 64

/**
 * The longest name of a member, in bytes of UTF-8, as in a membership change. A member with a longer name does not
 * start.
 */
export const nameBytesMax = 256

/**
 * Payload bytes and entries in one answer to a member with missing log entries. It asks again for the rest. A larger
 * entry cannot be fetched.
 */
export const fetchBytesMax = 512 * 1024
export const fetchEntriesMax = 1024

/**
 * Rounds in which a fenced member tries to repair its log with committed entries of the others while they have no
 * leader. With a leader, it tries once more.
 */
export const mendAttemptsMax = 5

/** Payload bytes that are fetched to repair a log. A member that lacks more is rebuilt. */
export const mendBytesMax = 64 * 1024 * 1024

/**
 * Former cluster ids that are kept. After more take-overs, members of the oldest clusters are still refused, but no
 * longer get the reason.
 */
export const formerClustersMax = 16

/** The largest file with the record of the member. A longer one is damaged. */
export const recordBytesMax = 256 * 1024

/** A leader that stops waits this many election timeouts for another member to take over. Then it stops anyway. */
export const handoverElectionTimeouts = 2

/** Names of members that are kept for the log. The one that was not seen for longest is dropped, and logged by its id. */
export const memberNamesMax = 1024

/** How often a member checks for a new leader and for changes of members, to log them. */
export const leaderCheckMillis = 250

/** A member logs a warning after this many election timeouts without a leader. */
export const leaderlessElectionTimeouts = 5

/** The largest segment of the log. Old entries are removed in whole segments. */
export const logSegmentBytesMax = 64 * 1024 * 1024

/** Events of raft that are kept for a slow observer, over all incarnations. Beyond this number it loses the oldest. */
export const eventsMax = 256

/**
 * A cluster that begins again from one survivor or from a backup takes the time of day in microseconds as its revision. A
 * clock before 2026 or after 2112 is wrong, and is not used.
 */
export const clockRevisionMin = 1_767_225_600_000_000
export const clockRevisionMax: number = 2 ** 52

/** Bytes of the log that are read at once to find earlier skips of revisions. */
export const skipReadBytesMax: number = 4 * 1024 * 1024

/**
 * Without a usable clock, such a cluster leaves out this many revisions, more than the lost cluster can have made since. It
 * leaves out up to as many again, depending on its random id.
 */
export const skippedRevisions = 1_000_000_000

/**
 * The leader compares the data of the members in stretches of this many keys. Between them it rests for at least a
 * second, and for this much longer than the last one took, up to a limit. So the comparison of a busy cluster takes
 * little of its time. A pass over a million keys takes half an hour or more. There is a longer rest after it.
 */
export const comparedKeysMax = 1000
export const comparisonMillis = 1000
export const comparisonRestFactor = 200
export const comparisonMillisMax = 60_000
export const comparisonRestMillis = 10_000

/** A member that does not answer in this time is left out of a comparison. */
export const comparisonTimeoutMillis = 5000

/** How long a member waits until it has the compared revision, and how often it looks. */
export const comparedRevisionMillis = 2000
export const comparedRevisionCheckMillis = 50

/** The time that the leader has for a question about leases. */
export const leaseQuestionMillis = 1000

/** The connection for these questions is closed after this time without one, before the leader would close it. */
export const leaseConnectionIdleMillis = 25_000

/** With `disableAuth`, a member tries for this time to turn authorization off, and pauses as long before the next attempt. */
export const disableAuthMillis = 5_000

/** The longest list of origins whose pages may call a member. A member with a longer list does not start. */
export const originsMax = 256

/** The most addresses in `--listen-client-address`. A longer list is refused. */
export const clientAddressesMax = 16

/** A shorter `--watch-progress-notify-interval` is raised to this, as in etcd. */
export const progressMillisMin = 100

/** The share of the open files of the process that silent connections of a shared port may take. */
export const silentFilesShare = 1 / 16

/** Backups that a member keeps. The oldest is removed once a new one is whole. */
export const backupsKept = 5

/** A shorter interval between backups is refused. */
export const backupIntervalMillisMin = 100

/**
 * A backup that is due at the start begins after this time, and so does the next attempt after a failure. The time
 * doubles with each failure, up to the interval.
 */
export const backupDelayMillis = 60_000

/** A backup fails if the leader does not confirm within this time that the state is current. */
export const backupBarrierMillis = 10_000

/** A backup fails before it leaves less free space than this, because a member stops if its log cannot grow. */
export const backupReserveBytes = 512 * 1024 * 1024

/** A backup is synced after this many bytes, so that one large sync does not delay those of the log. */
export const backupUnsyncedBytesMax = 16 * 1024 * 1024

/** By default, `Cluster.make` and `join` of `DistKv` fail if the member has not joined within this time. */
export const embeddedJoinMillis = 30_000

/** They get at least this time to found a cluster, because that includes `formerPeersMillis`. */
export const embeddedFoundMillisMin = 5000

/** The default interval between the backups of `Cluster` and `DistKv`. */
export const embeddedBackupMillis = 60 * 60_000

/** The pause between two measurements of the open files, and of the files in the data directory. */
export const filesSampleMillis = 5000

/** The interval of the timer that measures the delay of the event loop, while that is not idle. */
export const eventLoopSampleMillis = 100

/** The share of the open files for the storage of gossip, and again for its clients. */
export const gossipFilesShare = 1 / 16

/** How often a member with gossip looks whether authorization has been turned on or off. */
export const authorizationMarkMillis = 200

/** The unread bytes in a connection between a program and the thread or process of its member. At the limit the writer waits. */
export const workerUnreadBytesMax: number = 1024 * 1024

/** The log lines of such a member that wait for a busy main thread. Further ones are dropped, and counted in a warning. */
export const workerLogLinesMax = 10_000

/** Keys in a list of the signed tree over REST, by default and at most. `more` is true if further ones match. */
export const gossipKeysListed = 100
export const gossipKeysListedMax = 10_000
