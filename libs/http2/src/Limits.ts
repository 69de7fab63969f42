/** Every limit of HTTP/2 and gRPC, with what happens there. They are for one connection unless they say otherwise. */

/** Payload of a frame, in both directions. A larger one ends the connection. */
export const frameBytesMax = 16_384

/**
 * Open streams. Clients wait at this limit. A further stream is refused, and is safe to repeat. Some clients of etcd have a stream
 * for each watcher.
 */
export const streamsMax = 10_000

/** Calls of a client that wait for a stream. A further one fails with `ResourceExhausted`. */
export const waitingCallsMax = 100_000

/** Bytes that the other side may send on one stream, and on all together, before it waits for more credit. */
export const streamWindowBytes: number = 1024 * 1024
export const connectionWindowBytes: number = 16 * 1024 * 1024

/** Decoded headers, with 32 bytes for each field. A request with more gets status 431. */
export const headerBytesMax: number = 32 * 1024

/** CONTINUATION frames of one header block, and entries of one SETTINGS frame. More end the connection. */
export const continuationsMax = 8
export const settingsMax = 32

/** The table of header compression. */
export const tableBytesMax = 4096

/** Header blocks that are kept decoded, and the size of one. The oldest is dropped; a larger one is not kept. */
export const knownBlocksMax = 4
export const knownBlockBytesMax = 512

/**
 * Frames that carry no work cost points: one for a PING, SETTINGS, PRIORITY, reset, empty or unknown frame, or a tiny
 * window update, and ten for a frame that breaks a rule of its stream. Each second and each frame of data that is sent
 * earn some. A connection without points ends.
 */
export const pointsMax = 10_000
export const pointsPerSecond = 1000
export const pointsPerData = 4

/** Unsent bytes at which streams wait with their data, and at which a server stops reading. */
export const outputBytesTarget: number = 64 * 1024
export const outputBytesMax: number = 256 * 1024

/**
 * Bytes of requests in progress and of unsent answers, of one connection and of all connections of a server. Beyond
 * that, new streams are refused and calls fail with `ResourceExhausted`. A connection may always hold the floor.
 */
export const connectionBytesMax: number = 128 * 1024 * 1024
export const serverBytesMax: number = 256 * 1024 * 1024
export const connectionFloorBytes: number = 64 * 1024

/** This part of `serverBytesMax` is only for connections that hold at most `modestBytes`. */
export const reservedBytes: number = 64 * 1024 * 1024
export const modestBytes: number = 2 * 1024 * 1024

/** Parts with their own padding in a request of gRPC-Web as text. With more, its message is incomplete. */
export const base64PartsMax = 4096

/** What an open stream counts for, besides its headers and data. */
export const streamOverheadBytes = 512

/** A received message. A call with a larger one fails with `ResourceExhausted`. */
export const messageBytesMax: number = 4 * 1024 * 1024

/** A message that is sent in parts is joined for JSON, Connect and gRPC-Web as text. A larger one fails with `ResourceExhausted`. */
export const joinedBytesMax: number = 8 * 1024 * 1024

/** A method gets the messages of a stream that have arrived together, up to about this size. */
export const receivedBytesTarget: number = 16 * 1024

/** Values and levels of a message in JSON. A call with more fails with `InvalidArgument`. */
export const jsonValuesMax = 10_000
export const jsonDepthMax = 64

/** Characters of the message of a status. The rest is cut off. */
export const statusCharactersMax = 1024

/** A connection ends if the other side has not sent its settings in this time. */
export const handshakeMillis = 10_000

/**
 * A stream is reset if its request has not arrived in this time, or if none of its data could be sent. A connection ends
 * if its socket takes nothing for this time.
 */
export const stallMillis = 60_000

/** A server sends a PING after this silence. The connection ends if nothing arrives within `stallMillis` after it. */
export const silenceMillis = 120_000

/** A server that stops accepts streams until the client has confirmed the notice, at most for this time. */
export const farewellMillis = 1000

/**
 * After a connection has ended, the other side has this time to read the last bytes. After an early answer, a client has
 * this time to end its request. Then the stream is reset.
 */
export const lingerMillis = 1000

/** How often the time limits of connections, and the deadlines of calls, are checked. */
export const checkMillis = 500
export const deadlineCheckMillis = 20

/** How often a client repeats a unary call that the server has refused before it began. Then it is `Unavailable`. */
export const refusedRetriesMax = 3

/** A map of calls is copied after about this many have ended. See `CallMap`. */
export const mapRenewalCalls = 256
