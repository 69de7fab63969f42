/**
 * Takes the shards from a runner that has its lease, but cannot be reached. The runners that watch it connect to it now and then, and
 * store a report while they cannot. A runner that all its watchers have reported marks itself as unhealthy, and so gets no shards. It
 * stays healthy if no other runner could take them.
 */
import { type Client, Transaction } from "@dkv/client"
import { Effect, Latch, Option } from "effect"
import type { Scope } from "effect"
import { Runner } from "effect/cluster"
import type { Socket } from "effect/socket"
import * as Limits from "../../base/Limits.ts"
import { persistently } from "../../base/Retries.ts"
import type { Entry } from "../Registry.ts"
import type { Session } from "../Session.ts"
import * as PrefixCache from "../PrefixCache.ts"
import * as ProbeReports from "./ProbeReports.ts"
import * as Records from "../../storage/Records.ts"
import type { Store } from "../../storage/Store.ts"

/** Reports the runner of an entry while it cannot be reached. A report ends with the lease of that runner. */
export const probe: (
  store: Store,
  ownKey: string,
  entry: Client.KeyValue,
  socket: Socket.Socket
) => Effect.Effect<void> = Effect.fnUntraced(function*({ client, layout }, ownKey, entry, socket) {
  const key = ProbeReports.keyOf(layout, entry, ownKey)
  const repeated = persistently("report a runner")
  const report = (cause: string) => client.transact({
    if: [Transaction.lease(entry.key, "=", entry.lease)],
    then: { put: Transaction.put(key, cause, { lease: entry.lease }) }
  })
  let isReported = Option.isSome(yield* repeated(client.get(key)))
  for (let failures = 0;;) {
    yield* Effect.sleep(Limits.probeMillis)
    const cause = yield* Effect.match(Effect.timeout(Effect.scoped(socket.reader), Limits.handshakeMillis), {
      onSuccess: () => undefined,
      onFailure: (error) => "reason" in error && error.reason.cause instanceof Error ? error.reason.cause.message : ""
    })
    const isReached = cause === undefined
    failures = isReached ? 0 : failures + 1
    if (isReported ? !isReached : failures < Limits.probesMax) continue
    yield* isReached ? repeated(client.delete(key)) : repeated(report(cause))
    isReported = !isReached
  }
})

/** Keeps the health in the entry of this runner in line with the reports. The result tells whether it is listed, and others reach it. */
export const obey = Effect.fnUntraced(
  function*(
    store: Store,
    session: Session,
    runners: PrefixCache.PrefixCache,
    ownKey: string
  ): Effect.fn.Return<() => boolean, never, Scope.Scope> {
    const { client, layout } = store
    const changed = Latch.makeUnsafe(false)
    const reports = yield* PrefixCache.make(store, layout.unreachable, () => changed.open)
    runners.listen(() => changed.openUnsafe())

    const isReported = (key: string): boolean =>
      ProbeReports.isCutOff({ layout, runners: runners.now(), reports: reports.now() }, key)
    const hasOther = (group: string): boolean =>
      [...runners.now()].some(([key, entry]) => !isReported(key) && groupsOf(entry).includes(group))

    const adjust = Effect.gen(function*() {
      const { lease } = yield* session.tenure
      const own = runners.now().get(ownKey)
      if (own?.lease !== lease) return
      const entry = Records.decode<Entry>(own)
      const isHealthy = !isReported(ownKey) || !groupsOf(own).every(hasOther)
      if (entry.isHealthy === isHealthy) return
      const { succeeded } = yield* client.compareAndSwap(
        ownKey,
        own.modRevision,
        Records.encode({ ...entry, isHealthy }),
        { keepLease: true }
      )
      if (succeeded && !isHealthy) {
        yield* Effect.logWarning(
          "other runners cannot connect to this one, so it gives up its shards: check its address and the firewall"
        )
      }
    })
    yield* changed.await.pipe(
      Effect.andThen(changed.close),
      Effect.andThen(persistently("set the health of this runner")(adjust)),
      Effect.forever,
      Effect.forkScoped
    )
    return () => runners.now().has(ownKey) && !isReported(ownKey)
  }
)

const groupsOf = (entry: Client.KeyValue): ReadonlyArray<string> =>
  Runner.Runner.decodeSync(Records.decode<Entry>(entry).runner).groups
