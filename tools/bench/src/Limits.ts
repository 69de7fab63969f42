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
 * The generator has one thread. If it uses more of a core than this for etcd, it may be what limits etcd. Then the report
 * has no ratio to etcd for that load.
 */
export const generatorCoresMax = 0.9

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

/** The console row: the keys of the small store, and how often a round opens a folder. */
export const fewKeys = 1000
export const folderOpenings = 9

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

/** Callers of the transactions row. */
export const transactionCallers = 500

/** A prime. Keys that are so far apart are written one after the other, which spreads the writes over all keys. */
export const scatterStep = 7_919

/** The pages row: keys of the list and of a page, how many pages are read in turn, and puts at once while it is filled. */
export const listedKeys = 100_000
export const pageKeys = 500
export const measuredPages = 10
export const listFillCallers = 500

/** The writers while a list is read at an old revision, and their puts per second. A slow system gets fewer. */
export const listWriters = 20
export const listPutsPerSecond = 500

/** Time for one call of the pages row. If it takes longer, the row fails. */
export const pageMillis = 60_000

/** The lock-queue row: waiters of a short and of a long queue. Each queue has as many turns as the long one has waiters. */
export const fewWaiters = 125
export const manyWaiters = 1000

/** The rivals for a new and a worn lock, their turns, and the earlier turns of the worn one. */
export const lockRivals = 4
export const rivalTurns = 400
export const earlierTurns = 5000

/** The leases of the waiters are so long that none is renewed. */
export const queueLeaseMillis = 600_000

/** A measurement of a lock ends after so many times `--seconds`. Its cost is then that of the turns so far. */
export const queueTimeFactor = 5

/** Keys of the two leases in the leased-puts row. */
export const smallLeaseKeys = 10
export const largeLeaseKeys = 10_000

/** Those of the row `idle-schedules`. */
export const idleSchedules = 1000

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

/** A long run of an application: its lines of figures, how long a killed replica is down, and the time for the last runs. */
export const soakLines = 60
export const soakDownMillis = 30_000
export const soakDrainMillis = 120_000

/** The size of an object of Kubernetes, in the rows etcd-api and kubernetes. */
export const objectBytes = 2000

/** The objects of one round of the kubernetes row, the callers that write them, and the time that the API server has to start. */
export const kubernetesObjects = 5000
export const kubernetesCallers = 50
export const apiServerStartMillis = 120_000

/** The rows of actors: entities, callers, the load before a kind of call is measured, and the time until all runners have shards. */
export const actorEntities = 1000
export const actorCallers = 100
/** Four processes compile their code on two cores. Their rate rises for about this long. */
export const actorWarmupMillis = 24_000
export const actorStartMillis = 120_000

/** The pause of a caller that waits for a count. */
export const pollMillis = 25

/** The row serve-width has many loads. So a measurement takes this share of `--seconds`, and a warm-up is short. */
export const wideSecondsShare: number = 1 / 3
export const wideWarmupMillis = 2000

/** Work that ends at once is due after this multiple of the time that it took to prepare, and after a rest. */
export const preparationMargin = 1.2
export const preparedRestMillis = 500

/** The durable sleep whose lateness is measured. */
export const sleepMillis = 1000

/** A compaction has ended when all processes take at most this share of a core for this time. */
export const idleShareMax = 0.25
export const idleLookMillis = 400

/** The retention of runs in the rows serve-retention and serve-baseline. Each measurement follows twice this time of the same load. */
export const shortRetentionMillis = 2000

/** The row serve-bytes: the runs of a round, and the time that the store gets before and after a compaction. */
export const storedRuns = 3000
export const settleMillis = 5000

/** The actors in the store, each with a timer, in the row actor-memory. */
export const storedActors = 1_000_000

/** The runs that sleep or wait for an event in the row workflow-memory. */
export const waitingRuns = 100_000

/** The row serve-streams: the tokens of an answer, and the history before them. */
export const streamTokens = 1000
export const historyKilobytes = 1000

/** The tokens or calls that one measurement times, and the pause before each. */
export const timedTokens = 100
export const tokenPauseMillis = 20

/** The row serve-large: the two sizes of a result, the bytes of one round, and the runs that work at once. */
export const largeBytes: number = 16 * 1024 * 1024
export const inlineBytes = 900_000
export const largeRoundBytes: number = 3 * largeBytes
export const largeRuns = 20

/** The row serve-labels: the runs in each store, and those of one customer, which are one page. */
export const labelledRuns = { few: 1000, many: 1_000_000 }
export const customerRuns = 100

/** The row serve-limits: the runs that wait in each store, and those that work. */
export const queuedRuns = { few: 100, many: 100_000 }
export const queuePlaces = 10
export const queueFillMillis = 900_000

/** The row backup-cost: the puts of one measurement, and the time that their upload gets. */
export const backupCostPuts = 60_000
export const uploadMillis = 1500

/** The row backup-restore: a base of 1 GB, and the puts after it. */
export const baseKeys = 1_000_000
export const baseValueBytes = 1000
export const replayedPuts = 500_000
