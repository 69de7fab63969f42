/** The limits of grants, the tree and its synchronization. `wire/` and `members/` have their own. */

/** Above these sizes, input is refused as `Invalid`. */
export const keyBytesMax = 512
export const valueBytesMax = 1024 * 1024
export const patternBytesMax = 256
export const transactionGrantsMax = 16
export const rsaBitsMin = 2048
export const rsaBitsMax = 4096
export const signatureBytesMax = rsaBitsMax / 8
export const filtersMax = 16

/** The latest time, in milliseconds since 1970: six bytes, in the year 10889. */
export const timeMax = 2 ** 48 - 1

/** A value, grant or cut-off that is further ahead of a member's clock is refused as `Ahead`. */
export const aheadMillisMax = 10_000

/** A longer chain authorizes nothing. */
export const chainGrantsMax = 8

/** The steps of one search for a chain. A usual grant takes 300. A chain that needs more authorizes nothing. */
export const searchStepsMax = 500_000

/** To explain a refusal, a member looks at so many grants on the way to the signer. */
export const explainedGrantsMax = 256

/** The grants that lead to a signer are cached. When the cache has so many, it is emptied. */
export const cachedGrantsMax = 200_000

/** Compiled patterns are cached in the same way. */
export const cachedPatternsMax = 2048

/** Versions of a key that are kept beside the present one. Beyond that, older ones with long chains are removed. */
export const sparesMax = 4

/** A start waits so long for the check of the stored values. The rest is checked while the member serves. */
export const startReviewMillis = 10_000

/** How often a member looks for expired grants. Reads check the time themselves. */
export const expiryCheckMillis = 500

/** Keys, tombstones included. Hidden ones make room; then more are refused as `Full`. */
export const keysMax = 2_000_000

/** Grants and revocations. More are refused as `Full`. The root has twice the room, and a revocation that frees room always has it. */
export const rulesMax = 50_000

/** From this number on, hidden rules are removed. */
export const crowdedRules = 45_000

/** Grants in one answer to `GetGrants`. */
export const pageGrants = 2000

/** Patterns with a cut-off. More are refused as `Full`. */
export const cutOffsMax = 256

/** Rules, or values, in one request or message. */
export const batchItemsMax = 256

/** A message takes no more values when it has this size. */
export const batchBytes = 64 * 1024

/** Ranges of the digest tree in one request. */
export const rangesMax = 128

/** Values of one read from the storage. */
export const readValuesMax = 32

/** Bytes of values that wait to be verified and stored. More are refused as `Busy`. */
export const pendingBytesMax = 64 * 1024 * 1024

/** Signatures that wait, of one sender and of all. More are refused as `Busy`. */
export const senderSignaturesMax = 4096
export const signaturesMax = 16_384

/** Signatures that go to the thread at once. Senders take turns within them. */
export const turnSignaturesMax = 512

/** The same for a layer of `Signatures` that reports `isSlow`. */
export const slowTurnSignaturesMax = 8

/**
 * Wrong signatures of one sender. Above this rate, all its input is refused as `Busy`. It is also the rate of slow
 * checks for one sender, and half that for all together. An item that needs a further one is refused as `Busy`.
 */
export const wrongSignaturesPerSecond = 50

/** Senders whose wrong signatures and slow checks are counted. The oldest is forgotten. */
export const sendersMax = 1024

/** Results of verifications. A full cache is emptied. */
export const cachedSignaturesMax = 1024

/** Long work on the main thread pauses after this time, so that the process can send its heartbeats. */
export const sliceMillis = 8
export const pauseMillis = 2

/** Values that the control port reads at once. Other calls wait. */
export const controlReadsMax = 32

/** Larger values leave the control port one by one, each after a millisecond for so many bytes. */
export const largeValueBytes = 256 * 1024

/** A digest tree is hashed at the latest after so many changes. */
export const unhashedChangesMax = 2048

/** Rows of one read from the storage. */
export const pageRows = 512

/** Watches of one member. More are refused as `Busy`. */
export const keyWatchesMax = 100_000
export const listWatchesMax = 256

/** A list watch with more changed keys that it has not read ends as `Busy`. */
export const watchBacklogMax = 50_000

/** A member sends its digests at most once in this time: to so many of the nearest members, and to as many others. */
export const announceMillis = 1000
export const announceMembers = 2

/** The time for answers to arrive, before the nearest member that differs is chosen. */
export const answersMillis = 100

/** The distance of a member without coordinates. */
export const unknownDistanceMillis = 500

/** Without a change, a member sends its digests to one other at this interval. */
export const sweepMillis = 3000

/** It also starts a session with one other at this interval, which works where UDP is blocked. */
export const blindSweepMillis = 15_000

/** Sessions that a member has started, and that it serves. Others wait, or are refused. */
export const outgoingSessionsMax = 2
export const incomingSessionsMax = 4

/**
 * A session has its place so long after its start and after each full piece, so that stalling members cannot block the
 * others. Then an outgoing one that brings nothing no longer counts, and an incoming one is ended if a new one needs its
 * place.
 */
export const placeMillis = 3000

/** A busy member is tried again for so long. Then it is left to the sweep. */
export const busyMillisMax = 15_000

/** Members that wait for a session. More are left to the sweep. */
export const candidatesMax = 64

/** The pause between two sessions with one member; and after a session that brought only failures. */
export const restMillis = 250
export const idleRestMillis = 2000

/** Larger messages of a session are sent in pieces. This size is part of the protocol. */
export const pieceBytes = 8 * 1024

/** A session ends if no piece arrives within this time. */
export const silenceMillisMax = 5000

/** A session ends after this time, so that others get their turn. The next one goes on from there. */
export const sessionMillisMax = 30_000

/** A message that is on its way by then may take until this time. */
export const slowSessionMillisMax = 120_000

/** All sessions of a member together, both directions. Above it, they wait. */
export const syncBytesPerSecond = 16 * 1024 * 1024

/** A smaller message counts as this size, which limits the rate of requests too. */
export const messageBytesMin = 4096

/** Pushes of a member. Above it, new values are left to the sessions. */
export const pushBytesPerSecond = 512 * 1024

/** The newest revocations are pushed again to each member that announces other rules. */
export const repeatedRevocationsMax = 8

/** Pushed packets that wait to be verified. More are dropped. */
export const pushesMax = 1024

/** A client signs no time that is further from its own clock: a clock may be 10 s wrong, and a value 10 s ahead. */
export const offeredTimeMillisMax = 2 * aheadMillisMax

/** A client remembers the time of its last write for so many keys. */
export const writtenKeysMax = 4096

/** States that a subscriber has not read. Above it, they are replaced by the present state. */
export const subscriberBacklogMax = 1024

/** A client keeps the watch of a key so long after its last subscription has ended. */
export const lingerMillis = 2000

/** The default time for a call of a client to one member. */
export const callMillis = 5000

/** A client with subscriptions checks at this interval that its member still answers, and that no chain has expired. */
export const probeMillis = 5000

/** The pause of a subscription after all members have failed. */
export const reconnectMillis = 500

/** The streams of a client on one connection. For more, it opens another. An older member takes only 1000 calls at once. */
export const connectionStreamsMax = 500
