/** Opens a client session whenever the writes need one (`WriteSession`). It tries one endpoint after another. */
import { Effect } from "effect"
import type { AdminCalls } from "../admin/AdminCalls.ts"
import * as Backoff from "../connection/Backoff.ts"
import type { Greeter } from "../connection/Greeter.ts"
import { AdaptiveTimeout } from "../connection/AdaptiveTimeout.ts"
import { until } from "../connection/Until.ts"
import * as Limits from "../Limits.ts"
import type { BatchConnections } from "./BatchConnections.ts"
import type { Calls } from "./Calls.ts"

export const run = Effect.fnUntraced(function*(
  calls: Calls,
  connections: BatchConnections,
  { admin, greeter }: { readonly admin: AdminCalls; readonly greeter: Greeter }
): Effect.fn.Return<never> {
  const { endpoints } = connections
  const timeout = new AdaptiveTimeout(Limits.attemptMillis, endpoints)
  let attempts = 0
  let at = 0
  while (true) {
    yield* until(() => calls.needsSession, calls.sessionWanted)
    at = attempts === 0 ? connections.position : (at + 1) % endpoints.length
    const opened = yield* Effect.result(timeout.run(endpoints[at]!, (timeoutMillis) => admin.call([endpoints[at]!], {
      // if a session opens and the reply is lost, the session does no harm
      kind: "question",
      timeoutMillis: timeoutMillis + (greeter.hasLogin ? Limits.loginMillis : 0),
      // Most clients make no other admin call, and should not take a second place at the port.
      keepMillis: 0,
      isOnce: true,
      use: (client, timeoutMillis) => client.SessionOpen({ timeoutMillis })
    })))
    if (opened._tag === "Success") {
      attempts = 0
      const { index, term } = opened.success
      calls.sessionOpened({ index, term })
    } else {
      const { detail, message } = opened.failure
      if (detail === "PermissionDenied" || (detail === "Untrusted" && greeter.hasLogin)) {
        calls.failQueued(opened.failure)
      } else calls.unreachable(message)
      yield* Backoff.exponential(Math.floor(attempts++ / endpoints.length))
    }
  }
})
