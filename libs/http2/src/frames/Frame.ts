/** The numbers of HTTP/2 frames (RFC 9113 §4.1, §6, §7). */

export const headBytes = 9

/** The first bytes of a client (§3.4). */
export const preface: Buffer = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "latin1")

export const empty: Buffer = Buffer.alloc(0)

/** The largest stream id, and the largest window. */
export const int31Max = 0x7fff_ffff

export const initialWindowBytes = 65_535

export const Type = {
  data: 0,
  headers: 1,
  priority: 2,
  reset: 3,
  settings: 4,
  pushPromise: 5,
  ping: 6,
  goAway: 7,
  windowUpdate: 8,
  continuation: 9
} as const

export const Flag = { ack: 1, endStream: 1, endHeaders: 4, padded: 8, priority: 32 } as const

export const Setting = {
  tableSize: 1,
  enablePush: 2,
  streamsMax: 3,
  initialWindow: 4,
  frameSize: 5,
  headerListSize: 6
} as const

export const ErrorCode = {
  none: 0,
  protocol: 1,
  internal: 2,
  flowControl: 3,
  streamClosed: 5,
  frameSize: 6,
  refusedStream: 7,
  cancel: 8,
  compression: 9,
  enhanceYourCalm: 11,
  inadequateSecurity: 12,
  /** Never sent: the stream ended together with its connection. */
  connectionLost: -1
} as const

/** The other side broke a rule of the connection (§5.4.1). Thrown while frames are read, and sent as GOAWAY. */
export class Violation extends Error {
  readonly code: number

  constructor(code: number, message: string) {
    super(message)
    this.code = code
  }
}
