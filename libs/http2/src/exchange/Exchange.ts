/**
 * One request and its response, on HTTP/2 or HTTP/1.1. Everything here is a synchronous callback, so that a call needs
 * no fiber and no promise.
 */
import type { Fields, HeaderBlock } from "../hpack/HeaderBlock.ts"
import type { Account } from "./Memory.ts"

/** By their names in lower case, with `:method`, `:path` and `:authority`. Equal headers are often the same object. */
export type Headers = ReadonlyMap<string, string>

/** After the end of an exchange, its methods do nothing. */
export interface Exchange {
  readonly headers: Headers
  readonly account: Account
  readonly isHttp2: boolean
  /** HTTP/1.0 has no chunks. Without `content-length`, a response that breaks off looks complete (RFC 9112 §6.3). */
  readonly isHttp10?: boolean
  /** Sent together with the headers of the response. */
  extraHeaders: Fields | undefined
  /** Set it if the request is a stream that may take any time. */
  isLasting: boolean
  /** Sends the headers. With `isLast`, that is the whole response. */
  begin(head: HeaderBlock, isLast: boolean): void
  /** Takes `bytes`, which must not change. If it returns false, wait for `drained` before the next write. */
  write(bytes: Uint8Array): boolean
  /** Ends the response after all that was written. Only HTTP/2 sends trailers. */
  end(trailers?: HeaderBlock): void
  /** Breaks the exchange off, so that the other side gets an error. */
  abort(): void
  /** While it is paused, at most one window of data still arrives. */
  setPaused(isPaused: boolean): void
}

export interface Listener {
  /** A piece of the body. The last one may be empty. */
  data(bytes: Buffer, isLast: boolean): void
  drained(): void
  /** The server stops. End a response that would otherwise go on for ever. */
  stopping(): void
  /** The exchange has ended, in order or with this `ErrorCode`. It is the last call. */
  closed(code: number): void
}

/** Called when the headers of a request have arrived. */
export type Handler = (exchange: Exchange) => Listener

/** For a request that is answered already. */
export const ignore: Listener = { data() {}, drained() {}, stopping() {}, closed() {} }
