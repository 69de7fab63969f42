/** The times and limits of membership. Most times are counted in rounds, so they stand still while a process is paused. */

export const roundMillis = 200

/** In a round with rumors, a member sends one packet to each of so many others. */
export const fanout = 3

/** How often a member sends each rumor, in a cluster of `count`. */
export const transmissions = (count: number): number => 4 * Math.ceil(Math.log10(count + 1))

/** The time between probes, until relays are asked, and until a probe fails. Bad local health multiplies them. */
export const probeIntervalRounds = 4
export const directRounds = 2
export const probeRounds = 5
export const slowdownMax = 8

export const relays = 3

/** Probes that check a restart, and single pings, that wait for an answer. More are skipped. */
export const probesMax = 64
export const pingsMax = 256

/** A suspect has this time to refute if enough members confirm the suspicion, and a multiple if none does. */
export const suspicionRounds = (count: number): number => Math.ceil(18 * Math.max(1, Math.log10(count)))
export const unconfirmedFactor = 6
export const confirmations = 2

/** In the last rounds of a suspicion, a member pings the suspect itself. */
export const lastCallRounds = 5

/** A member that refutes so many suspicions within this time logs a warning. */
export const refutationsMax = 5
export const refutationRounds = 150

/** A member that would have to exceed it begins a new generation. */
export const incarnationMax = 2 ** 32 - 1

/** Other members in the list. A new one replaces one that is dead or has left, or is refused. */
export const membersMax = 2048

/** Members that are dead or have left stay in the list for an hour. */
export const forgetRounds = 18_000

/** The addresses of so many forgotten dead members are still tried, so that a long split heals. */
export const lostMax = 256
export const reconnectRounds = 5

/** At this interval, a dead member is also tried over TCP, which works where UDP is blocked. */
export const recallRounds = 15 * reconnectRounds

/** The least time between two exchanges of lists that a differing digest causes. */
export const exchangeRounds = 15

/** Outgoing channels for lists (more are skipped), for large payloads and for large responses (more wait). */
export const callsMax = 8
export const callMillisMax = 10_000

/** The pause after a seed has failed doubles from one round up to this time. */
export const seedRetryMillisMax = 5000

/** A seed that has answered is asked again after about this time, because its name may lead to others by then. */
export const seedRefreshMillis = 300_000

/** A leaving member waits one round for an acknowledgement, so many times. */
export const leaveAttempts = 3

/** If TCP works so long while no packet arrives, a warning says that UDP is blocked. */
export const tcpOnlyMillisMax = 5000

/** Longer round trips and larger coordinates are ignored. */
export const distanceMillisMax = 10_000

/** Changes, and events, that a subscriber has not read. The oldest are dropped. */
export const changesMax = 4096
export const eventsMax = 256

/** The payload of an event, a query or a response. Up to `inlineBytesMax`, it travels in packets. */
export const payloadBytesMax = 256 * 1024
export const inlineBytesMax = 512

/** An event is passed on for at most this time, and a query lasts at most so long. */
export const noticeMillisMax = 60_000

/** Nothing repairs a missed event or query, so each is sent more often than a status. */
export const noticeTransmissions = (count: number): number => 8 + transmissions(count)

/** Events and queries that a member keeps for others, and their bytes. The oldest is dropped. */
export const noticesMax = 1024
export const noticesBytesMax = 32 * 1024 * 1024

/** The ids of so many are remembered, so that each is delivered once. */
export const seenNoticesMax = 65_536

/** Own events and queries are refused while so many wait to be passed on. */
export const waitingNoticesMax = 64

/** A large payload is requested from at most so many members. */
export const sourcesMax = 8

/** The default time of a query, and the bytes of all its responses. More are dropped. */
export const queryMillis = 5000
export const responsesBytesMax = 32 * 1024 * 1024

/** Queries that a member answers at once. More get no response. */
export const answersMax = 64

/** A response is sent so often, or until it is acknowledged. */
export const responseAttempts = 5
