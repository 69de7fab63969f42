/** Reads the first bytes of a connection and puts them back for the program that serves it. */
import { Effect } from "effect"
import type * as Net from "node:net"

/**
 * Calls `decide` with all bytes so far until it returns a result, or returns `closed`. The connection stays paused. Set a
 * time limit.
 */
export const peek = <A>(raw: Net.Socket, decide: (bytes: Uint8Array) => A | "partial"): Effect.Effect<A | "closed"> =>
  Effect.callback<A | "closed">((resume) => {
    let seen: Buffer | undefined
    const stop = () => {
      raw.off("readable", look)
      raw.off("end", ended)
      raw.off("close", ended)
    }
    const done = (result: A | "closed") => {
      stop()
      if (seen !== undefined && !raw.destroyed) raw.unshift(seen)
      resume(Effect.succeed(result))
    }
    const ended = () => done("closed")
    const look = () => {
      const chunk: Buffer | null = raw.read()
      if (chunk === null) return
      seen = seen === undefined ? chunk : Buffer.concat([seen, chunk])
      const result = decide(seen)
      if (result !== "partial") done(result)
    }
    if (raw.destroyed) return ended()
    raw.on("readable", look)
    raw.on("end", ended)
    raw.on("close", ended)
    // Bytes that an earlier peek has put back cause no event.
    if (raw.readableLength > 0) look()
    return Effect.sync(stop)
  })

/** The type of the record with which TLS begins (RFC 8446, §5.1). */
export const tlsRecord = 0x16
