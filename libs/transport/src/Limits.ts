/** All limits of this library, and what happens when each is reached. */

/**
 * Largest message in a frame, in bytes. A larger one is not sent: `sendUnsafe` returns false. If a peer announces a
 * larger one, the connection is closed.
 */
export const frameBytesMax = 8 * 1024 * 1024

/**
 * Bytes that are queued for or being written to one peer, by lane. At the limit `sendUnsafe` returns false. An empty
 * lane has room for a frame of any allowed size.
 */
export const queueBytesMax = { raft: 16 * 1024 * 1024, bulk: frameBytesMax + 64 * 1024 } as const

/** Frames that are queued for or being written to one peer, for each lane. At the limit `sendUnsafe` returns false. */
export const queueFramesMax = 16_384

/**
 * Bytes in one write to a socket. A longer queue is sent in several writes, so that a long queue does not delay other
 * peers.
 */
export const writeBytesMax = 1024 * 1024

/** Chunks up to this size are copied into one buffer for a write. Larger ones go to the socket without a copy. */
export const copyBytesMax = 8 * 1024

/**
 * Longest hello or answer, in bytes. If a peer announces a longer one, the connection is closed. So a peer without a
 * handshake uses at most this much memory.
 */
export const handshakeBytesMax = 1024

/** Time for dialling and the whole handshake. After it, the side that waits closes the connection. */
export const handshakeMillisMax = 3_000

/**
 * If a name has several addresses, each one except the last gets this time to answer before the next one is tried.
 * Node's default of 250 ms makes members with a longer round trip unreachable. `handshakeMillisMax` has room for three
 * addresses that do not answer.
 */
export const addressMillis = 900

/** Time that a refused peer gets to read the reason before its connection is destroyed. */
export const lingerMillisMax = 1_000

/** Connections that have not finished their handshake. If another one arrives, the oldest is destroyed. */
export const unauthenticatedMax = 64

/** Open control connections. Further ones are refused as `Busy`. */
export const controlConnectionsMax = 64

/**
 * Largest control request or answer, in bytes. A larger one is not sent. If a peer announces one, the connection is
 * closed.
 */
export const controlBytesMax = 1024 * 1024

/** Time to wait for a control request and to answer it. After it, the connection is destroyed and the caller gets `Failed`. */
export const controlMillisMax = 30_000

/** Time between two pings on a connection. Silence is counted in these intervals. */
export const pingMillis = 1_000

/**
 * A connection is closed when this many ping intervals pass without any bytes from the peer. The intervals are counted
 * by this process, so a process that was paused does not close all its connections when it continues.
 */
export const silentPingsMax = 5

/** An unused bulk connection is closed after this many ping intervals. The next frame opens it again. */
export const bulkIdlePings = 30

/**
 * Pause before a peer is dialled again. It starts at `first` and doubles up to `max`, and a random part of up to half
 * is subtracted. After a refusal that does not pass with time (such as `Removed`) it grows up to `refused`.
 */
export const redialMillis = { first: 50, max: 1_000, refused: 15_000 } as const

/**
 * A connection that was up for this many ping intervals counts as stable. If it breaks, the next pause is the shortest
 * one.
 */
export const steadyPings = 2

/**
 * After this many connections of one peer in a row, each replacing one that was not stable yet, a log line warns that
 * two processes may use one identity.
 */
export const hastyConnectionsMax = 5

/**
 * Ids of removed peers that are kept, so that these peers are refused as `Removed`. The oldest is dropped, then refused
 * as `Unknown`.
 */
export const removedMax = 1_024

/**
 * Log lines about refused and broken connections: this many at once, then one per `logMillis`. Others are left out, and
 * the next line contains their number.
 */
export const logBurst = 10
export const logMillis = 1_000

/**
 * A peer that cannot be reached for this long gets a warning in the log. A shorter time is usual when it restarts, joins
 * or leaves.
 */
export const unreachableMillis = 10_000

/** The same line is not repeated within this time. The last `logRemembered` lines are compared. */
export const logRepeatMillis = 60_000
export const logRemembered = 100

/**
 * Bytes in transit in one direction of an in-process connection. At the limit the writer waits, as with a full kernel
 * buffer.
 */
export const memoryBufferBytesMax = 256 * 1024

/** Idle time after which the operating system probes a TCP connection. This is a backup for our own pings. */
export const keepAliveMillis = 5_000

/**
 * Attempts to find a port that is free on both loopback addresses. After the last one the layer fails with
 * `TransportError`.
 */
export const portAttempts = 8

/**
 * How often `authorized_keys` is read. A change counts after two equal reads. So a removed key ends its connections within
 * two of these intervals and `nameMillisMax`, which is less than 5 seconds.
 */
export const keysCheckMillis = 1_500

/**
 * Time to wait for the addresses of host names in `authorized_keys`. After it, the last known ones are used, and a name that
 * was never resolved matches no peer.
 */
export const nameMillisMax = 1_000

/** The addresses of a name are not looked up again within this time. */
export const nameRestMillis = 2_000

/**
 * SSH logins that fail or are not finished: `burst` at once, then `perSecond`. Each one costs 5 ms with a key of 4096 bits. A
 * further connection is closed before its key exchange, and the other side dials again. `member` is for each address of which
 * a member has logged in, or to which this member has. `stranger` is for each other address, and `strangers` for all of those
 * together. An IPv6 address is counted by its first 64 bits. All strangers together never fill `unauthenticatedMax` within
 * `handshakeMillisMax`.
 */
export const failedLoginsMax = {
  member: { burst: 50, perSecond: 20 },
  stranger: { burst: 10, perSecond: 5 },
  strangers: { burst: 20, perSecond: 10 }
} as const

/** Addresses of members that are remembered for `failedLoginsMax`. The oldest is dropped, and counts as a stranger. */
export const memberAddressesMax = 1_024

/** Keys that one SSH connection may try. After them, it is closed. */
export const keyAttemptsMax = 6

/**
 * Connections of a shared port that have not yet shown whether they are members or clients, and the time that each has
 * for it. If another one arrives, the oldest is destroyed.
 */
export const silentConnectionsMax = 1024
export const firstBytesMillisMax = 10_000
