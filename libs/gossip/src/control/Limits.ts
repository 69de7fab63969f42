/** The limits of the control port, and of key files. */

/** At this number, a new connection replaces the oldest one without an admitted call. If there is none, it is closed. */
export const connectionsMax = 1024

/** Connections without an admitted call, those in a handshake included. A new one replaces the oldest. */
export const anonymousMax = 256

/** A connection is closed if its first bytes and its TLS handshake take longer. */
export const handshakeMillis = 10_000

/** A connection without the required TLS or certificate stays open so long, to get the reason. */
export const refusalMillis = 5000

/** The rest of a longer file is not read. */
export const keyFileBytesMax = 64 * 1024
