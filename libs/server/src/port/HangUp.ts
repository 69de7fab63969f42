/** Closes a TCP connection after the written bytes have been sent. The timeout covers a client that does not read. */
import { Effect } from "effect"
import type * as Net from "node:net"
import * as Limits from "../Limits.ts"

export const hangUp = (raw: Net.Socket): Effect.Effect<void> =>
  Effect.callback<void>((resume) => {
    const closed = () => resume(Effect.void)
    if (raw.closed) return closed()
    raw.once("close", closed)
    raw.destroySoon()
    return Effect.sync(() => raw.off("close", closed))
  }).pipe(
    Effect.timeoutOption(Limits.lingerMillis),
    Effect.ensuring(Effect.sync(() => raw.destroy()))
  )
