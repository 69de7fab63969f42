/**
 * Moves the shards of a runner whose process has ended, before its lease does. Each runner keeps a connection to the next ones in the
 * order of their addresses. If it breaks, and the port then refuses a new one, that runner is _evicted_: its locks and its entry are
 * deleted.
 *
 * A firewall can cause the same. Commits are fenced, so they stay safe. Singletons are not, so an eviction leaves the lease alone, and
 * puts a mark on it. Singletons wait for the end of the mark. A runner that finds its own mark ends its lease, and takes a new one.
 */
import { Client, type ClientError, Transaction } from "@dkv/client"
import { Address } from "@dkv/protocol"
import { Effect, FiberMap, Stream } from "effect"
import type { Scope } from "effect"
import { Runner } from "effect/cluster"
import * as Limits from "../../base/Limits.ts"
import type { Transport } from "../../network/Transport.ts"
import { removeUnchanged } from "../../storage/Commits.ts"
import * as Records from "../../storage/Records.ts"
import type { Store } from "../../storage/Store.ts"
import * as Warnings from "../../base/Warnings.ts"
import type { Entry } from "../Registry.ts"
import type { Session } from "../Session.ts"
import * as PrefixCache from "../PrefixCache.ts"
import * as UnreachableRunners from "./UnreachableRunners.ts"
import * as ProbeReports from "./ProbeReports.ts"

export interface Network {
  readonly transport: Transport
  readonly secret: string
  readonly own: Address.Address
}

/** Watches the next runners, and the mark of this one, until the scope closes. The result tells whether others reach this one. */
export const start = Effect.fnUntraced(function*(
  store: Store,
  session: Session,
  network: Network
): Effect.fn.Return<() => boolean, never, Scope.Scope> {
  const { layout } = store
  /** The key is the lease of the watched runner. */
  const watchers = yield* FiberMap.make<number>()
  // Effect writes an address in this form, without brackets for IPv6.
  const ownKey = `${layout.runners}${network.own.host}:${network.own.port}`
  const runners = yield* PrefixCache.make(store, layout.runners, (entries) =>
    Effect.gen(function*() {
      const next = ProbeReports.watchedBy(ownKey, entries)
      for (const [lease] of [...watchers]) {
        if (!next.some((entry) => entry.lease === lease)) yield* FiberMap.remove(watchers, lease)
      }
      for (const entry of next) {
        yield* FiberMap.run(watchers, entry.lease, watch(store, network, ownKey, entry), { onlyIfMissing: true })
      }
    }))
  const isReached = yield* UnreachableRunners.obey(store, session, runners, ownKey)
  yield* PrefixCache.make(store, layout.evicted, (marks) =>
    Effect.forEach(
      marks.values(),
      (mark) => session.end(mark.lease, `the runner ${Client.text(mark.value)} could not connect to it any more`)
    ))
  return isReached
})

/** Evicts only a runner that it has reached before. Otherwise a runner with a wrong address would be evicted with each new lease. */
const watch = Effect.fnUntraced(
  function*(store: Store, { own, secret, transport }: Network, ownKey: string, entry: Client.KeyValue) {
    const { address } = Runner.Runner.decodeSync(Records.decode<Entry>(entry).runner)
    const socket = yield* transport.connect(address, secret)
    yield* Effect.forkChild(UnreachableRunners.probe(store, ownKey, entry, yield* transport.connect(address, secret)))
    let [wasReached, pauseMillis]: [boolean, number] = [false, Limits.repeatMillis]
    const connection = Effect.scoped(Effect.flatMap(socket.reader, ({ pull }) => {
      wasReached = true
      pauseMillis = Limits.repeatMillis
      return Effect.forever(pull)
    }))
    for (;; pauseMillis = Math.min(2 * pauseMillis, Limits.repeatMillisMax)) {
      if (transport.isRefusal(yield* Effect.flip(connection)) && wasReached) {
        // Each attempt follows a new refusal, so that an old one does not count after an outage.
        yield* evict(store, entry, address, own).pipe(
          Effect.timeout(Limits.evictionMillis),
          Effect.catch(({ message }) =>
            Warnings.warn(
              "a failed eviction",
              `could not evict the runner ${Address.format(address)}, and tries again: ${message}`
            )
          )
        )
      }
      yield* Effect.sleep(pauseMillis)
    }
  }
)

/** Does nothing if the runner has left since its entry was read. */
const evict = Effect.fnUntraced(function*(
  store: Store,
  entry: Client.KeyValue,
  address: Address.Address,
  by: Address.Address
): Effect.fn.Return<void, ClientError> {
  const { client, layout } = store
  const { key, lease } = entry
  const { succeeded } = yield* client.transact({
    if: [Transaction.lease(key, "=", lease)],
    then: { mark: Transaction.put(`${layout.evicted}${lease}`, Address.format(by), { lease }) }
  })
  if (!succeeded) return
  yield* Effect.logWarning(`the runner ${Address.format(address)} refuses connections, so its shards move now`)
  const locks = yield* Stream.runCollect(client.stream({ prefix: layout.locks, keysOnly: true }))
  // The entry goes last, because its end stops the fibers that watch the runner.
  yield* removeUnchanged(store, [...locks.filter((lock) => lock.lease === lease), entry])
})
