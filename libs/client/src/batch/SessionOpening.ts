/** Opens a client session whenever the writes need one (`WriteSession`). It tries one endpoint after another. */
import { Effect } from "effect"
import type { AdminCalls } from "../admin/AdminCalls.ts"
import type { EndpointHealth } from "../connection/EndpointHealth.ts"
import { Failover } from "../connection/Failover.ts"
import type { Greeter } from "../connection/Greeter.ts"
import { AdaptiveTimeout } from "../connection/AdaptiveTimeout.ts"
import { until } from "../connection/Until.ts"
import * as Limits from "../Limits.ts"
import type { Calls } from "./Calls.ts"

export const run = Effect.fnUntraced(function*(
  calls: Calls,
  health: EndpointHealth,
  { admin, greeter }: { readonly admin: AdminCalls; readonly greeter: Greeter }
): Effect.fn.Return<never> {
  const timeout = new AdaptiveTimeout(Limits.attemptMillis, health.order)
  const failover = new Failover(health)
  while (true) {
    yield* until(() => calls.needsSession, calls.sessionWanted)
    const endpoint = failover.next
    const opened = yield* Effect.result(timeout.run(endpoint, (timeoutMillis) =>
      admin.call({
        // if a session opens and the reply is lost, the session does no harm
        kind: "question",
        timeoutMillis: timeoutMillis + (greeter.hasLogin ? Limits.loginMillis : 0),
        // Most clients make no other admin call, and should not take a second place at the port.
        keepMillis: 0,
        isOnce: true,
        use: (client, timeoutMillis) => client.SessionOpen({ timeoutMillis })
      }, [endpoint])))
    if (opened._tag === "Success") {
      failover.reset()
      const { index, term } = opened.success
      calls.sessionOpened({ index, term })
    } else {
      const { detail, message } = opened.failure
      if (detail === "PermissionDenied" || greeter.isDenied(opened.failure)) calls.failQueued(opened.failure)
      else calls.unreachable({ message, reason: detail })
      yield* failover.failed(endpoint)
    }
  }
})
