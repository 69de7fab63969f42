/** Reports to systemd that the member is ready, for units with `Type=notify`. */
import { Environment } from "@dkv/cli"
import type { Dkv } from "@dkv/member"
import { notify } from "@dkv/member/internal/systemd"
import { Effect, Option, Schedule } from "effect"
import * as Limits from "./Limits.ts"

/** As in etcd, a member is ready when it has a leader. So a restart of one member after another keeps the majority. */
export const reportReady: (member: Dkv.Dkv["Service"]) => Effect.Effect<void> = Effect.fnUntraced(
  function*({ status }) {
    if (!(yield* Environment.Variables).has("NOTIFY_SOCKET")) return
    yield* Effect.repeat(status, {
      until: ({ leader }) => Option.isSome(leader),
      schedule: Schedule.spaced(Limits.readyCheckMillis)
    })
    yield* Effect.catch(notify("READY=1"), ({ cause }) =>
      Effect.logWarning(
        `systemd was not notified of the start, and may stop this member (${String(cause)}): give its unit Type=exec`
      ))
  }
)
