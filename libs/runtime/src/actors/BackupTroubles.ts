/**
 * Reports the finding of a continuous backup to the hook for trouble. Only the leader has one, so each runner watches the member that it
 * uses. A key has the kind that was reported last. So one failure gives one report, also over a restart or a change of the leader.
 */
import { Client } from "@dkv/client"
import { Findings } from "@dkv/protocol"
import { Clock, Effect, Option } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import { persistently } from "@dkv/shards/base/Retries"
import * as Troubles from "@dkv/shards/delivery/outbox/Troubles"
import type { Parts } from "./ActorsService.ts"

type Needs = Pick<Parts, "commits" | "sender">

/** The first shard of `group` gets the reports. */
export const watch = (parts: Needs, group: string): Effect.Effect<never> => {
  let before: Findings.Kind | undefined
  const look = Effect.gen(function*() {
    if (!parts.sender.troubles.hasHook) return
    const status = yield* parts.sender.store.client.status
    const { lagMillis, url } = status.continuousBackup ?? {}
    if (url === undefined) return yield* Effect.sleep(Limits.noBackupLookMillis)
    const [finding] = Findings.ofContinuousBackup(status)
    // A leader that has just started may be behind for a moment.
    const isSteady = lagMillis !== undefined && finding?.kind === before
    before = finding?.kind
    if (isSteady) yield* note(parts, group, url, finding)
  })
  return Effect.forever(Effect.delay(persistently("watch the backup")(look), Limits.backupLookMillis))
}

const note = Effect.fnUntraced(function*(
  { commits, sender }: Needs,
  group: string,
  url: string,
  finding: Findings.Finding | undefined
) {
  const { client, layout } = sender.store
  const stored = Option.getOrUndefined(yield* client.get(layout.backupTrouble))
  if ((stored && Client.text(stored.value)) === finding?.kind) return
  const sinceMillis = yield* Clock.currentTimeMillis
  // After a conflict, another runner has done it.
  yield* commits.attempt((changes) => {
    changes.expected.set(layout.backupTrouble, stored?.modRevision ?? 0)
    changes.writes.set(layout.backupTrouble, finding && Buffer.from(finding.kind))
    if (finding === undefined) return
    Troubles.report(
      sender,
      changes,
      { shardId: { group, id: 1 }, entityType: "", entityId: "" },
      {
        key: `backup/${sender.nextId()}`,
        kind: "backup",
        status: "failed",
        name: finding.kind,
        id: url,
        title: `the backup in ${url} needs attention`,
        error: `${finding.message} ${finding.advice}`,
        stack: undefined,
        isDeclared: false,
        sinceMillis
      }
    )
  })
})
