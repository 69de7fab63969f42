/**
 * Ends the lease of a runner whose own member has stalled, so that the other replicas take its shards. The disk of that member may
 * hang, or its link may be too slow. It then serves no read, but still passes each renewal on to the leader.
 *
 * A new tenure begins with a read, so the runner returns only when its member has caught up.
 */
import { Effect } from "effect"
import * as Limits from "../../base/Limits.ts"
import { isTemporary } from "../../base/Retries.ts"
import type { Store } from "../../storage/Store.ts"
import type { Session } from "../Session.ts"

/** A replica gives its shards up when its own member has failed so many reads in a row, each with this timeout. */
const memberProbesMax = 3
const memberProbeMillis = 4000

export const watch = Effect.fnUntraced(function*({ client, layout }: Store, session: Session): Effect.fn.Return<never> {
  const isStalled = (lease: number): Effect.Effect<boolean> =>
    client.get(layout.settings, { timeout: memberProbeMillis }).pipe(
      Effect.as(false),
      Effect.catchIf(isTemporary, () =>
        // Without a leader that renews, or if that leader is the slow one, no replica could take over.
        Effect.andThen(
          client.renewLease(lease, { timeout: memberProbeMillis }),
          Effect.map(client.status, ({ role }) => role !== "Leader")
        )),
      Effect.orElseSucceed(() => false)
    )
  for (let failures = 0;;) {
    if (failures === 0) yield* Effect.sleep(Limits.probeMillis)
    const { lease } = yield* session.tenure
    failures = (yield* isStalled(lease)) ? failures + 1 : 0
    if (failures < memberProbesMax) continue
    failures = 0
    const seconds = memberProbesMax * memberProbeMillis / 1000
    yield* session.end(
      lease,
      `its member has served no read for ${seconds} s. Check the disk and the network of this replica`
    )
  }
})
