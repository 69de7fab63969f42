/**
 * The fixed sizes and limits of a benchmark run, and what happens when a limit is reached.
 */

/** Number of different keys. Puts and reads use them in turn. */
export const keys = 10_000

/** Size of a key. It is a number padded with zeros. */
export const keyBytes = 16

/** Size of a value. The published figures are for this size. */
export const valueBytes = 256

/** Maximum number of callers. The generator needs a slot for each, so more are refused. */
export const callersMax = 100_000

/** Maximum number of connections to one etcd member that the search for the best number tries. */
export const connectionsPerMemberMax = 32

/** Time for a cluster to start. If it does not answer by then, the row fails. */
export const startMillis = 60_000

/** Timeout of a status request to a member. After it, the request is repeated. */
export const statusMillis = 5_000

/** Time for a process to end after SIGTERM. After it, the process gets SIGKILL. */
export const stopMillis = 10_000

/** Time to wait for the last answers after a measurement. If some are still missing then, the row fails. */
export const drainMillis = 30_000

/** Time for a load with a fixed number of calls. If it takes longer, the row fails. */
export const countedMillis = 600_000

/**
 * If etcd has fewer puts per second than this at 100 callers, the generator or the machine is too slow. Then the report
 * contains no ratio to etcd.
 */
export const etcdPutsPerSecondMin = 5_000

/** Largest frame of a ceiling process. A longer one ends the connection. */
export const ceilingFrameBytesMax = 64 * 1024 * 1024

/** Time for a failover. If it takes longer, the row fails. */
export const failoverMillis = 60_000

/** Number of times that the failover row kills the leader. */
export const failovers = 20

/** Number of puts and callers in the memory row. */
export const memoryPuts = 1_000_000
export const memoryCallers = 100

/**
 * Uncounted load on each new cluster before the first measurement. JavaScript is compiled while it runs, so it is slow
 * at first.
 */
export const warmupCallers = 100
export const warmupMillis = { put: 6000, get: 2000, txn: 4000 }

/** After that load, the members still write for a while. */
export const restMillis = 3000

/** Number of keys in the keys row, and of puts in progress while they are written. */
export const manyKeys = 1_000_000
export const fillCallers = 2000

/** The growth row: keys, size of their values, and puts of each measurement, with many callers and with one. */
export const grownKeys = 10_000_000
export const grownValueBytes = 64
export const grownPuts = 300_000
export const grownPutsOfOne = 10_000

/** The disk row: keys, size of their values, and number of overwrites. */
export const diskKeys = 100_000
export const diskValueBytes = 1024
export const diskOverwrites = 1_000_000

/**
 * Time for the members to give disk space back. If the size still changes then, the row has the size of that moment.
 */
export const reclaimMillis = 120_000
export const reclaimCheckMillis = 2_000

/**
 * The leases row: their number and time, the interval in which each is renewed, and how often the measurement does so.
 */
export const leases = 100_000
export const leaseMillis = 30_000
export const leaseRenewMillis = 10_000
export const leaseRounds = 2

/** The watches row: watchers of the prefix that is written, puts per second, and watchers of other keys. */
export const watchers = 100
export const watchedPutsPerSecond = 500
export const otherWatchers = 10_000

/** The locks row: callers, and the time of the lease that is left behind when its holder and the leader die. */
export const lockCallers = 100
export const lockMillis = 2000
export const lockDeaths = 10

/** Watches of the row `idle-watches`, and how long they are idle while the memory is measured. */
export const idleWatches = 1000
export const idleWatchMillis = 20_000

/** The gossip row: keys of a full member, callers, writes of a warm and of a cold round, and the length of a round. */
export const gossipKeys = 100_000
export const gossipCallers = 256
export const gossipWarmWrites = 20_000
export const gossipColdWrites = 10_000
export const gossipRoundMillis = 200

/** Senders of wrong signatures, and how many each sends at once. */
export const floodSenders = 64
export const floodSignatures = 256

/** A long run: the size of a value, how often a client makes its calls, and the time for one call. */
export const soakValueBytes = 256
export const soakTickMillis = 100
export const soakCallMillis = 30_000

/** Puts at the same time while the keys of a long run are written for the first time. */
export const soakFillCallers = 300

/** How long a member is frozen or down. The pause between two faults is shorter in a run that would have too few. */
export const soakFaultMillis = 3000
export const soakPauseMillisMax = 120_000
export const soakPausesMin = 12

/** The samples of a member in a long run, and the shortest time between two. */
export const soakSamplesMax = 360
export const soakScrapeMillisMin = 1000
