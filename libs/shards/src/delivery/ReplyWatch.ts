/** Watches for the replies of persisted requests, and passes them to their callers. One watch serves all requests of one sender. */
import { Client, type ClientError } from "@dkv/client"
import { Signal } from "@dkv/protocol"
import { Deferred, Effect, Option, RcMap, Stream } from "effect"
import type { Scope } from "effect"
import * as Limits from "../base/Limits.ts"
import { persistently } from "../base/Retries.ts"
import type { Address } from "../storage/Layout.ts"
import * as Records from "../storage/Records.ts"
import type { Store } from "../storage/Store.ts"
import * as AbandonedStreams from "./AbandonedStreams.ts"

export interface Subscription {
  /** Waits until the replies have changed, and returns the newest. It is interrupted when the runtime closes. */
  readonly next: Effect.Effect<Records.Replies>
  /** Like `next`, but returns undefined after the watch has missed changes. A restore may then have undone the request. */
  readonly nextOrGap: Effect.Effect<Records.Replies | undefined>
  /** Looks for replies from before the subscription. */
  readonly read: Effect.Effect<void, ClientError>
  /** A recent revision from before the subscription. */
  readonly revision: number
  /** Shows the owner at this address that the caller of a stream is alive, until it is interrupted. */
  readonly heartbeats: (address: Address) => Effect.Effect<never>
}

/** The subscription has all replies that are written after it has returned. */
export type Subscribe = (requestId: string) => Effect.Effect<Subscription, ClientError, Scope.Scope>

/** Holds the newest replies of one request until its caller reads them. */
class Waiter {
  private readonly changed = new Signal()
  /** Those that were not returned yet. */
  private replies: Records.Replies | undefined
  private revision = 0
  private hasGap = false
  private isClosed = false

  /** The key had this value at this revision. */
  offer(stored: Client.KeyValue | undefined, revision: number): void {
    if (revision <= this.revision) return
    this.revision = revision
    if (stored === undefined) return
    this.replies = Records.decode(stored)
    this.changed.raise()
  }

  onGap(): void {
    this.hasGap = true
    this.changed.raise()
  }

  close(): void {
    this.isClosed = true
    this.changed.raise()
  }

  readonly nextOrGap: Subscription["nextOrGap"] = Effect.suspend(() => {
    const { hasGap, isClosed, replies } = this
    if (isClosed) return Effect.interrupt
    if (replies === undefined && !hasGap) return Effect.andThen(this.changed.wait, this.nextOrGap)
    if (replies === undefined) this.hasGap = false
    this.replies = undefined
    return Effect.succeed(replies)
  })

  readonly next: Subscription["next"] = Effect.flatMap(
    this.nextOrGap,
    (replies) => replies === undefined ? this.next : Effect.succeed(replies)
  )
}

/** The waiters of one watch, by their keys. */
class Waiters extends Map<string, Set<Waiter>> {
  /** The watch has brought all changes up to here. */
  revision = 0
}

export const make = Effect.fnUntraced(
  function*(store: Store): Effect.fn.Return<Subscribe, never, Scope.Scope> {
    const { client, layout } = store
    // Heartbeats run in the fibers of callers, and need the memory of warnings of this process.
    const context = yield* Effect.context()
    const read = (all: ReadonlyArray<readonly [key: string, waiters: Iterable<Waiter>]>) =>
      Effect.map(client.getMany(all.map(([key]) => key)), ({ kvs, revision }) =>
        all.forEach(([, waiters], at) => {
          for (const waiter of [...waiters]) waiter.offer(Option.getOrUndefined(kvs[at]!), revision)
        }))

    /** The first event of each watch is its progress. Replies from before it are read. */
    const watch = (prefix: string, waiters: Waiters, begun: Deferred.Deferred<void, ClientError>) =>
      Effect.suspend(() => {
        let isFirst = true
        return Stream.runForEach(
          client.watch({ prefix, only: "puts", withProgress: true }),
          ({ changes, revision }) => {
            for (const change of changes) {
              const waiting = waiters.get(Client.keyText(change.key)) ?? []
              if (change._tag === "Put") { for (const waiter of [...waiting]) waiter.offer(change, revision) }
            }
            const advance = Effect.sync(() => void (waiters.revision = revision))
            if (!isFirst) return advance
            isFirst = false
            if (waiters.size === 0) return Effect.andThen(advance, Deferred.succeed(begun, undefined))
            const all = [...waiters.values()].flatMap((some) => [...some])
            return Effect.andThen(
              Effect.map(read([...waiters]), () => all.forEach((waiter) => waiter.onGap())),
              advance
            )
          }
        )
      })

    const watches = yield* RcMap.make({
      idleTimeToLive: Limits.replyWatchIdleMillis,
      lookup: Effect.fnUntraced(function*(prefix: string) {
        const waiters = new Waiters()
        const begun = yield* Deferred.make<void, ClientError>()
        yield* Effect.addFinalizer(() => Effect.sync(() => waiters.forEach((all) => all.forEach((one) => one.close()))))
        yield* watch(prefix, waiters, begun).pipe(
          Effect.tapErrorTag("ClientError", (error) => Deferred.fail(begun, error)),
          persistently("watch replies"),
          Effect.forkScoped
        )
        yield* Deferred.await(begun)
        return waiters
      })
    })

    return Effect.fnUntraced(function*(requestId) {
      const [prefix, key] = [layout.repliesOfSender(requestId), layout.replies(requestId)]
      const waiters = yield* Effect.tapError(RcMap.get(watches, prefix), () => RcMap.invalidate(watches, prefix))
      const waiter = new Waiter()
      yield* Effect.acquireRelease(
        Effect.sync(() => waiters.set(key, (waiters.get(key) ?? new Set()).add(waiter))),
        () => Effect.sync(() => waiters.get(key)!.delete(waiter) && waiters.get(key)!.size === 0 && waiters.delete(key))
      )
      const heartbeats = (address: Address) =>
        Effect.provideContext(AbandonedStreams.heartbeats(store, { address, requestId }), context)
      const readOwn = Effect.suspend(() => read([[key, [waiter]]]))
      return { next: waiter.next, nextOrGap: waiter.nextOrGap, read: readOwn, revision: waiters.revision, heartbeats }
    })
  }
)
