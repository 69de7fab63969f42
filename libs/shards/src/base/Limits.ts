/** All limits of actors, with what happens at each. Those in `MemoryBudget.ts` shrink if the process has little memory. */

/** The JSON of a persisted message, of a reply, and of an actor's state. A larger one is a defect of its sender. */
export const recordBytesMax: number = 1024 * 1024

/** The writes of one commit, and their bytes. A message takes up to two writes, each of its size. More are a defect of the handler. */
export const commitWritesMax = 1000
export const commitBytesMax: number = 3.5 * 1024 * 1024

/** A longer type, id, tag or primary key is replaced by its hash in keys. */
export const namePartLengthMax = 512

/** Processes that use one prefix. An id of a message has 10 bits for its process. A further process does not start. */
export const machinesMax = 1024

/** The shards of all groups. Each has a lock, and a watch at its owner. More are refused. */
export const shardsMax = 4096

/** The default time of a process's lease. The shards of a silent runner move after it. */
export const leaseMillis = 3000

/** The lease of a runner that holds the only member. No other process could take over, so it may block or be paused for longer. */
export const soleLeaseMillis = 60_000

/** How long a process that has to end waits for its member to close, or for the program's own listeners of a signal. */
export const exitMillis = 10_000

/** How long `serve` waits for another process to leave its directory. The steps of that process have 15 s to end. */
export const directoryWaitMillis = 20_000

/** When a web server stops, its streams and its waits for runs have this time. So have all requests of Next.js. An open stream takes all of it. */
export const requestsMillis = 3000

/** The `tracestate` that is passed on. A longer one loses its last entries. */
export const traceStateLengthMax = 512

/** A runner that cannot renew its lease keeps its entities this much longer, because the cluster may only lack a leader. */
export const doubtMillis = 10_000

/** A runner watches the ports of so many others. If these watchers end together with a runner, its shards move after its lease. */
export const watchedRunners = 2

/** An eviction that has taken this long is repeated, if the port of the runner still refuses connections. */
export const evictionMillis = 2000

/** A process waits this long for the cluster when it starts. Then its layer fails. */
export const startMillis = 60_000

/** The pause before a background task tries again after a failure of the store. */
export const retryMillis = 250

/** A reply that a full store has refused is tried again after this pause. */
export const fullRetryMillis = 1000

/** While a full store refuses the writes of a runner, that runner removes finished messages with this pause between two rounds. */
export const fullSweepMillis = 10_000

/** `Sharding` looks at the runners and at its locks so often. Both are in memory. */
export const assignmentsMillis = 100
export const lockCheckMillis = 400

/** A runner that has some of its new shards waits this long for the others, and then begins without them. */
export const lockPatienceMillis = 200

/** Locks that `Sharding` has asked for, and has not come back for in this time, are released. */
export const lockWishMillis = 3000

/** Locks, timers or finished messages that one commit handles. */
export const batchMax = 128

/**
 * The memory for the messages of a runner, of which each counts with the overhead. Above the first limit, an entity gets only
 * `mailboxFloor` unfinished messages at a time. The second is for messages that `Sharding` has not taken yet: above it, those for
 * further entities stay in the store.
 */
export const heldBytesMax: number = 64 * 1024 * 1024
export const waitingBytesMax: number = 16 * 1024 * 1024
export const messageOverheadBytes = 2048

/** A payload, a result or an event of a run with more JSON is a large value, and is stored in parts. */
export const inlineBytesMax: number = recordBytesMax - 2 * messageOverheadBytes
/** The JSON of a large value. A text of 16 MiB still fits with its quotes, and with some fields around it. */
export const valueBytesMax: number = 16 * 1024 * 1024 + messageOverheadBytes
/** Each part is a commit, and other commits wait for it. */
export const partBytes: number = 256 * 1024
/** A longer string of a large value is not copied. */
export const longStringLength = 4096
/** The parts of a writer that has crashed stay for this time. A handler must commit within the second time after it has sent a large value. */
export const pinMillis = 30_000
export const handlerPinMillis = 300_000

/** The unfinished messages of one entity in memory. Further ones are read when there is capacity for `refillMin`. */
export const mailboxMax = 4096
export const mailboxFloor = 32
export const refillMin = 16

/** Messages in one read of the store, and reads at the same time. */
export const pageMax = 256
export const readsMax = 16

/** A message that `Sharding` has handed back is offered again after this time. */
export const redeliveryMillis = 10

/** In an outage, the interrupt of a caller is repeated for this time. Then its handler goes on. */
export const interruptMillis: number = 10 * 60_000

/** If the request of a stream may have been stored after its caller has failed, it is interrupted again so often, at this interval. */
export const withdrawalsMax = 6
export const withdrawalMillis = 5000

/** The caller of a persisted stream sends a heartbeat so often while it is not ready for a chunk. The owner checks as often. */
export const streamHeartbeatMillis = 10_000

/** A persisted stream ends with a defect if a chunk has had no acknowledgement and no heartbeat for this time. */
export const streamSilenceMillis = 60_000

/** A long sleep looks at the wall clock again after this time, because the clock may be set. */
export const sleepMillisMax = 60_000

/** The watch for replies stays open this long without a waiting call. */
export const replyWatchIdleMillis = 30_000

/** After a repeated call was interrupted, its id is mapped to the first one for this time. */
export const rewriteMillis = 60_000

/** How long finished messages are kept by default, by kind. */
export const retentionMillis = {
  replies: 10 * 60_000,
  idempotencyKeys: 7 * 24 * 3_600_000,
  workflows: 7 * 24 * 3_600_000
} as const

/** The secret of a workflow counts so many purges. The next one begins another secret. */
export const countedPurgesMax = 256

/** After the release of a restore's hold, retention removes no run for this time. Lost starts can be repeated meanwhile. */
export const restoreGraceMillis = 3_600_000

/** After an automatic restore, lost events may be sent again for so long before their waits time out. */
export const eventGraceMillis: number = 5 * 60_000

/** The failed messages of an application. They have no retention. An inbox whose message would be one more waits. */
export const failedMessagesMax = 10_000

/** One page of a removal has so many messages at most, or runs of one type. */
export const removedMax = 2048

/** After so many pages of a backlog, the other types get their turn. */
export const removalPagesMax = 16

/** After a slow removal, the next one is smaller, down to this number. */
export const removedMin = 32

/** A finished run whose rows have at most the first size is folded, if its start has at most the second then. Otherwise each step keeps its key. */
export const foldedJournalBytesMax: number = 4 * 1024 * 1024
export const foldedBytesMax: number = 256 * 1024

/** A run keeps its steps in the shared journal for this time, or at most twice as long. Then they get keys of their own. */
export const youngMillis = 2000

/** They get those earlier if the run has so many entries there, or so many bytes. A run with a larger start has them at once. */
/** So many short runs of one commit share a list. Fewer get keys of their own, which a member counts faster. */
export const sharedListRunsMin = 3
export const sharedListRunsMax = 64

export const youngEntriesMax = 64
export const youngBytesMax: number = 64 * 1024

/** The same holds while a runner uses so many keys of the shared journal, or so many bytes. */
export const journalSlotsMax = 1024
export const journalSlotBytesMax: number = 4 * 1024 * 1024

/** A run with more keys is removed in several commits. */
export const removedKeysMax = 500

/** The least time between two rounds of removal, so that each has a batch, and the most. */
export const sweepMillisMin = 1000
export const sweepMillisMax = 3_600_000

/** A larger change of the wall clock is a jump. */
export const clockJumpMillisMin = 60_000

/** Retention follows a jump once it has lasted this long. */
export const clockJumpPauseMillis = 1_200_000

/** For so long after its start, a runner removes no runs of a workflow that its program has not registered. */
export const registerMillis: number = 5 * 60_000

/** The default time of the lease of a queue's worker. It outlasts an election. The elements of a killed worker return after it. */
export const queueLeaseMillis = 5000

/** A process keeps the lease and the watches of a queue this long after its last `take` has ended. */
export const queueIdleMillis = 30_000

/** `take` waits this long until the outcome of its handler is stored. Then it returns, and the write goes on in the background. */
export const queueOutcomeMillis = 10_000

/** Processes that compete for a queue choose among at most so many of its first elements. */
export const queueWindowMax = 1024

/** The greatest estimate of these processes. For each rival, an idle process waits up to this time before it takes a new element. */
export const queueRivalsMax = 128
export const queueRivalMillis = 2

/** The text of the failure that a failed element keeps. The rest is cut off. */
export const queueFailureLengthMax = 4096

/** The comparisons for one batch of a rate limit. If other processes change the key before each, its callers fail. */
export const rateLimitAttemptsMax = 256

/** The entries that `setMany` of a cache writes at the same time. */
export const cacheWritesMax = 256

/** An entry of a cache or a rate limit that ends later than this stays in the store until it is removed. */
export const expiryMillisMax: number = 10 * 365 * 24 * 3_600_000

/** The keys below one path of a configuration. With more, reading it fails. */
export const configKeysMax = 10_000

/** A connection between runners is closed if it has not shown the secret in this time. */
export const handshakeMillis = 5000

/** Connections to a runner that have not shown the secret yet. One more closes the oldest. */
export const handshakesMax = 256

/** The line with the secret, and the line with the answer. A longer one ends the connection. */
export const handshakeBytesMax = 1024

/** A cause of failures is logged once in this time. So many causes are remembered: of the store, and of each direction of connections. */
export const warningMillis = 60_000
export const warningsMax = 32

/** The mistakes in a program that a process warns of. */
export const mistakesMax = 1000

/** A connection between runners is closed if a ping has no answer in this time. Its calls are sent again. */
export const pingMillis = 5000

/** The delay of a message for an actor. A longer one is a defect of its sender. */
export const delayMillisMax: number = 1000 * 365 * 24 * 3_600_000

/** The default deadline of a call of an actor. */
export const callMillis = 30_000

/** The first pause between two attempts of a step or a sent message. It doubles after each attempt. */
export const attemptPauseMillis = 100

/** The most attempts for a stored message whose caller waits. */
export const attemptsMax = 5

/** The JSON of a call, and of a reply that is not stored. A larger one is a defect. A frame ends once it has the second length. */
export const callBytesMax: number = 16 * 1024 * 1024
export const frameLengthMax: number = 256 * 1024

/** The memory for the calls of a runner. Further ones wait at their callers. */
export const heldCallBytesMax: number = 256 * 1024 * 1024

/** A call fails if so many runners have ended while they had it. */
export const callDeathsMax = 4

/** A caller writes its credential so often, and a runner checks it as often. After so many checks without a change, its calls wait. */
export const credentialMillis = 2000
export const credentialChecksMax = 4

/** Receipts stay this long after their caller has ended or was cut off. After that, its running calls cannot commit. */
export const receiptMillis: number = 60 * 60_000

/** A caller closes a connection that has had no call for this time. */
export const connectionIdleMillis = 30_000

/** A runner starts handlers for this time, or takes so many steps. Then the event loop gets a turn. */
export const sliceMillis = 10
export const sliceStepsMax = 1024

/** While so much work waits for a read, the CPU or a commit, no further actor or run begins with its inbox. */
export const queuedMax = 512

/** A second shared transaction of a runner begins if so many actors wait for it. With fewer, it would cost more than it saves. */
export const overlapUnitsMin = 24

/** It waits for the callers of the last one for this share of the time that that took, and at most so long. See `storage/CommitLinger.ts`. */
export const lingerCommitShare = 0.5
export const lingerCommitMillisMax = 5

/** The timers that a runner moves into inboxes at once. A shard begins with the second number, and takes more while more are due. */
export const movedTimersMax = 512
export const movedTimersMin = 4

/** A runner looks at its actors so often, and a caller at its connections. */
export const tickMillis = 1000

/** The uncommitted messages of an actor that runs ahead. The next one waits. */
export const aheadMax = 256

/** While all places of a runner are taken, an actor gives its place up after so many sent messages. */
export const shiftMax = 512

/** So many actors whose first message is blocked, or waits for its next attempt, take no place. Further ones do. */
export const parkedMax = 100_000

/** They also do while the messages in memory have more than this. */
export const parkedBytesMax: number = 256 * 1024 * 1024

/** The JSON of the states of a runner's idle actors. Above it, some leave the memory. */
export const idleBytesMax: number = 128 * 1024 * 1024

/** A blocked message is tried again after its age, but at least so often. A new owner tries it at once. */
export const blockedMillisMax = 60_000

/** A blocked inbox is reported after the first time. While another runner could handle its message, it is reported after the second. */
export const blockedReportMillis = 4000
export const rolloutMillis = 3_600_000

/** A handler that has run this long is logged and listed. */
export const slowMillis = 10_000

/** The reason in such a list, and a stored defect. The rest is cut off. */
export const reasonLengthMax = 1024
export const defectLengthMax: number = 128 * 1024

/** The stored stack of an error, with those of its causes. */
export const stackLengthMax = 4096
export const stackFramesMax = 64
export const stackCausesMax = 8

/** The source maps that a process keeps, and the size of a map or a file that it reads for a stack. */
export const sourceMapsMax = 64
export const sourceMapBytesMax: number = 32 * 1024 * 1024

/** After so many failed attempts of a step, its run is listed as failing. */
export const failingAttemptsMin = 3

/** The rounds before `continueWith` that a run keeps, the JSON of each, and that of one value in a round that is too long. */
export const earlierRoundsMax = 5
export const earlierRoundLengthMax: number = 64 * 1024
export const abridgedLengthMax = 1024

/** The longest pause that an error can ask for. */
export const retryAfterMillisMax: number = 24 * 3_600_000

/** The causes and inner errors that an error keeps. The rest is cut off. */
export const innerErrorsMax = 32

/** A shard that moves pauses its actors for this time. If a handler takes longer, the others go on. A run that takes longer stays behind. The shard looks at them so often. */
export const handoverMillis = 1000
export const restMillis = 20

/** The count of the runners that have died with a message is kept this long. */
export const markMillis: number = 24 * 3_600_000

/** When so many messages of one handler, or runs of one workflow, have ended the process alone within this time, its other suspects pause too. */
export const convictionsMax = 3
export const convictionMillis = 3_600_000

/** An application's own store may take this share of its disk, and at least so much. The rest is for backups and a second copy. */
export const diskShare: number = 1 / 3
export const spaceBytesMin: number = 64 * 1024 * 1024

/** An application's own store keeps at most so many old revisions. Under load, an hour of them would be most of the store. */
export const historyRevisions = 100_000

/** A refusal names so many of the types that take the most space. They are measured again after this time. */
export const largestTypesShown = 3
export const usageMillis: number = 10 * 60_000

/** The store counts so much for each key, besides its name and its value. */
export const keyOverheadBytes = 64

/** A runner connects to those that it watches so often, and reports one after so many failures in a row. */
export const probeMillis = 2500
export const probesMax = 2

/** The repeated starts of one process that read their run at the same time. Further ones wait. */
export const lookupsMax = 16

/** A larger start of a run has a commit of its own. */
export const sharedStartBytesMax = 4096

/** The journal of a run. At either limit the run pauses before its next step. It can still be interrupted and undone. */
export const journalStepsMax = 100_000

export const journalBytesMax: number = 128 * 1024 * 1024

/** A run that only waits leaves the memory after the first time. Each step adds the second, because it makes the replay dearer. */
export const idleRunMillis = 200
export const idleRunPerStepMillis = 5

/** A plain timer up to this time keeps its run in memory. A longer one does not. A trial that hangs is reported after this time. */
export const briefMillis = 60_000

/** The defaults of `Workflows.step`: the time of an attempt, the time of all attempts, and the longest pause between two. A sent message has the last two. */
export const stepMillis: number = 10 * 60_000
export const stepRetryMillis: number = 24 * 3_600_000
export const stepPauseMillisMax = 60_000

/** The hook for trouble: its calls at a time for each shard, and the time for one. A report is repeated for a day, and is then a failed message. */
export const troubleActors = 4
export const troubleMillis = 30_000
export const troublePauseMillisMax = 3_600_000
export const troubleRetryMillis: number = 24 * 3_600_000

/** A runner with that hook looks at the continuous backup so often, and more seldom while its store has none. */
export const backupLookMillis = 5000
export const noBackupLookMillis = 600_000

/** A run that stops looks at so many of the runs that wait for it, to find out whether its child is among them. */
export const ancestorsMax = 1000

/** A run that stops may still read so many states. */
export const lateReadsMax = 16

/** A body that has read the clock so often in one turn, and goes on reading it for this time, waits for it. Its run pauses. */
export const clockReads = 1_000_000
export const clockLoopMillis = 2000

/** The replays with which a blocked run looks for other answers of `since`. */
export const guardReplaysMax = 16

/** The names of steps, sleeps, events and guards, and the keys of limits. A longer one is refused, and blocks its run. */
export const nameLengthMax = 4096

/** A larger entry of a journal has a key of its own. A commit ends its chunk at this size. */
export const chunkBytesMax: number = 128 * 1024

/** A step pauses its run when so many of its attempts have ended with their process, whatever its retries allow. */
export const lostAttemptsMax = 10

/** The journals of the runs that work on one runner. Further runs wait. At twice this size, runs leave between two steps. */
export const workingBytesMax: number = 128 * 1024 * 1024

/** The working runs of one type with the full memory. It shrinks to fit an eighth of the memory. `maxResidentEntities` is usually lower. */
export const workingRunsMax = 20_000

/** So many runs load their journals at once. */
export const journalLoadsMax = 64

/** The default size of the cache of waiting runs. A run counts with its journal, and with these bytes for itself. */
export const workflowCacheBytes: number = 64 * 1024 * 1024
export const cachedRunBytes: number = 26 * 1024

/** The greatest limit of concurrency for steps. A larger one is a defect. */
export const concurrentMax = 10_000

/** The turns of a rate are reserved this far ahead. So many steps, at most, wait for the next ones. The others stay in the queue. */
export const turnsAheadMillis = 10_000
export const turnlessMax = 256

/** An event waits this long for its run to start. After the removal of a run, events for its key are dropped for the second time. */
export const earlyEventMillis: number = 30 * 24 * 3_600_000
export const lateEventMillis: number = 7 * 24 * 3_600_000

/** The timeout for one page of a scan of all states, messages or runs. A busy member lets other calls go first. */
export const scanMillis = 60_000

/** `checkStored` ends when it has found so many problems. */
export const problemsMax = 1000

/** The pause before a call of an actor, a commit after a conflict, or a connection is repeated. It doubles up to the second time. */
export const repeatMillis = 10
export const repeatMillisMax = 1000

/** A process remembers so many actors that it has sent to, so that its next call does not overtake. It forgets the oldest. */
export const sentActorsMax = 100_000

/** The rows in one page of an operator's list, by default and at most. A page also ends when its rows have so many characters. */
export const listDefault = 100
export const listMax = 10_000
export const listLengthMax: number = 16 * 1024 * 1024

/** A page of a list ends when so many keys were read for it, however few of them were wanted. */
export const listKeysMax = 20_000

/** A list of runs is read again so often if its revision is compacted meanwhile. Then it fails. */
export const snapshotRetriesMax = 3

/** The search for applications looks at so many folders, and lists so many keys and folders to find them. Others need their prefix. */
export const searchedFoldersMax = 200
export const searchedEntriesMax = 1000

/** The purge of an actor gives up if new messages have arrived during so many rounds. */
export const purgeRoundsMax = 5

/** The cancel of a repeating timer gives up if so many ticks have finished before it could end them. */
export const cancelRoundsMax = 20

/** In a simulation, the processes have this much virtual time to start, and a run to settle after its faults. Then the seed fails. */
export const simulatedSettleMillis = 120_000

/** The error of a simulation shows so many of the last events. */
export const simulatedEventsShown = 20

/**
 * The JSON of the payload of an external request, and its levels. It leaves space for the id and the idempotency key in a stored
 * message.
 */
export const externalPayloadBytesMax = 1_000_000
export const externalDepthMax = 100
export const externalNameLengthMax = 2048

/** The external requests that one handler, or one runner, works on. Further ones are refused. */
export const externalRequestsMax = 16_384
export const externalBytesMax: number = 128 * 1024 * 1024

/** The longest timeout of an external request. */
export const externalWaitMillisMax = 3_600_000

/** The requests that follow a state or wait for a run: in a program, or of one user of an application on a member. */
export const followersMax = 10_000

/** The requests or replies in one value between a member and a runner, and how long the last value stays. */
export const relayedBytesMax: number = 1280 * 1024
export const relayedKeyMillis = 10_000

/** A runner that stops gives the requests from members this time to end. */
export const relayDrainMillis = 5000

/** A reply is awaited for this time after its timeout, and after the end of its runner. */
export const lastRepliesMillis = 1000

/** A member invites a runner without a link again after this time. */
export const inviteMillis = 5000

/** A link that has been silent for more ticks gets no further requests until it answers. They go through the store. */
export const linkSilentTicksMax = 1

/** A member keeps the watches for so many pairs of a user and an application, each for this time after its last request. So it keeps a link. */
export const relaysMax = 1024
export const relayIdleMillis = 60_000

/** The repeated events that one run has not taken, by their size. The position in this list is part of their keys. */
export const unreadEvents: ReadonlyArray<{ readonly bytesMax: number; readonly countMax: number }> = [
  { bytesMax: 2048, countMax: 10_000 },
  { bytesMax: 32 * 1024, countMax: 1000 },
  { bytesMax: inlineBytesMax, countMax: 32 },
  { bytesMax: valueBytesMax + inlineBytesMax, countMax: 8 }
]

/** The schedules of a program, and the characters of a name. A runner lists all in one value. More are refused, as is a longer interval. */
export const schedulesMax = 5000
export const scheduleNameLengthMax = 128
export const scheduleIntervalMillisMax: number = 3660 * 24 * 3_600_000

/** The payload of a schedule is written again at each of its starts. A larger one is refused. */
export const schedulePayloadBytesMax = 4096

/** The runs that one schedule starts in a second. Further times wait. */
export const scheduleStartsPerSecond = 10

/** With `missed: "none"`, a time that is later than this is left out. */
export const scheduleLateMillis = 60_000

/** While a time waits, its schedule looks at the last run after a quarter of that run's age, within these bounds. */
export const schedulePollMillisMin = 100
export const schedulePollMillisMax: number = 10 * 60_000

/** The separate periods in which a schedule has run. It forgets the oldest, and then refuses a backfill of them that is not forced. */
export const schedulePeriodsMax = 100

/** The separate periods that wait in the backfills of a schedule, and in its backlog. `Progress.ts` says what happens beyond. */
export const scheduleBatchesMax = 128

/** The times in the period of one backfill, and the triggers that wait. More are refused. */
export const backfillTimesMax = 20_000
export const scheduleTriggersMax = 100

/** The start of a program waits so long until its schedules are stored. After that, they are stored in the background. */
export const scheduleDeclareMillis = 10_000

/** A removed schedule keeps its record at least so long. */
export const removedScheduleMillis: number = 90 * 24 * 3_600_000

/** The streams of one actor or run. */
export const streamsMax = 16

/** The JSON of the entries in one key, unless it has only one. And the keys of one read. */
export const chunkLengthMax: number = 64 * 1024
export const readChunksMax = 16

/** An append waits while its step has so much that is not stored. A step that does not wait is refused at the second length. */
export const appendAheadLength: number = 256 * 1024
export const unstoredLengthMax: number = 32 * 1024 * 1024

/** The keys that one delete of a range may have. A hundred count as one write, because a transaction may delete 100 000. */
export const rangeKeysMax = 10_000
export const rangeKeysPerWrite = 100

/** The work of an aborted step has this time to return. */
export const abortMillis = 2000

/** The labels of a run, and the characters of a name and of a value. */
export const labelsMax = 16
export const labelNameLengthMax = 64
export const labelLengthMax = 512

/** The limits of one step or run, and the highest priority. That is part of stored keys. */
export const limitsMax = 8
export const priorityMax = 1_000_000
