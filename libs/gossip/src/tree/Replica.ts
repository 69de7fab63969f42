/** One member's copy of the tree. It needs no network. Each read checks the chain again, at the time of the read. */
import { Monotonic } from "@dkv/base"
import { Storage } from "@dkv/storage"
import { Metrics } from "@dkv/telemetry"
import { Clock, Context, Deferred, Effect, Layer, Stream } from "effect"
import type { Scope } from "effect"
import { GossipError } from "../GossipError.ts"
import { Authority } from "../grants/Authority.ts"
import type { PublicKey } from "../grants/Entity.ts"
import type { Proven } from "../grants/Proof.ts"
import type { Signatures } from "../grants/Signatures.ts"
import type { Head } from "../grants/Value.ts"
import * as Verifier from "../grants/Verifier.ts"
import * as Limits from "../Limits.ts"
import * as Pace from "../Pace.ts"
import * as Committer from "./Committer.ts"
import { Content, type Digests } from "./Content.ts"
import { Draft, store } from "./Draft.ts"
import * as Offer from "./Offer.ts"
import * as Rows from "./Rows.ts"
import { Watches } from "./Watches.ts"

type Listener = (outcomes: ReadonlyArray<Offer.Outcome>) => void

export class Replica extends Context.Service<Replica, {
  /** Only to read. It can be ahead of the storage. */
  readonly content: Content
  readonly watches: Watches
  /** They include changes that are just being stored. */
  readonly digests: () => Digests
  /** Waits until those changes are stored. */
  readonly stored: Effect.Effect<void, GossipError>
  /** Checks the items, and stores the good ones durably. */
  readonly offer: (offer: Offer.Offer) => Effect.Effect<Offer.Outcome, GossipError>
  /** The active value or tombstone of each key. */
  readonly values: (keys: ReadonlyArray<string>) => Effect.Effect<ReadonlyArray<Proven | undefined>, GossipError>
  readonly heads: (keys: ReadonlyArray<string>) => Effect.Effect<ReadonlyArray<Proven<Head> | undefined>, GossipError>
  /** In the order of the keys. It is no snapshot. */
  readonly scan: (prefix: string, isWanted: (head: Head) => boolean) => Stream.Stream<Head, GossipError>
  /** Calls the listener after each batch of changes, until the scope closes. */
  readonly onCommit: (listener: Listener) => Effect.Effect<void, never, Scope.Scope>
  /** Fails if the replica has stopped. It then receives no revocations, so it must not answer. */
  readonly running: Effect.Effect<void, GossipError>
  /** Fails when the replica has stopped. Damage stops it, and so does a failed write, which is never repeated. */
  readonly stopped: Effect.Effect<never, GossipError>
}>()("@dkv/gossip/Replica") {}

const load = Effect.fnUntraced(function*(root: PublicKey) {
  const storage = yield* Storage.Storage
  const clock = yield* Clock.Clock
  const now = clock.currentTimeMillisUnsafe()
  yield* Rows.claim(storage, root)
  const content = new Content(new Authority(root, yield* Stream.runCollect(Rows.rules(storage)), now))
  const draft = new Draft()
  yield* content.settle(now, draft)
  yield* store(storage, draft)
  const heads = Stream.concat(Rows.heads(storage), Rows.spares(storage))
  yield* Stream.runForEachArray(heads, (page) => Pace.forEach(page, (head) => content.load(head)))
  const end = Monotonic.millis(clock) + Limits.startReviewMillis
  while (content.needsReview && Monotonic.millis(clock) < end) {
    const slice = new Draft()
    yield* content.review(now, slice)
    yield* store(storage, slice)
  }
  // A killed process may have left rows that are not synced.
  yield* storage.sync ?? storage.flush
  return content
})

const make = Effect.fnUntraced(function*(root: PublicKey) {
  const storage = yield* Storage.Storage
  const content = yield* load(root)
  const { authority } = content
  const verify = yield* Verifier.make
  const watches = new Watches()
  const listeners = new Set<Listener>()
  let pendingBytes = 0
  let storedCount = 0
  const publish = yield* Metrics.publisher
  publish.counter("dkv_gossip_stored_total", "Values and rules that this member has stored.", () => storedCount)
  Metrics.usage(publish, "bytes", "gossip_offers", { used: () => pendingBytes, limit: () => Limits.pendingBytesMax })
  listeners.add((outcomes) => {
    for (const { added } of outcomes) storedCount += Offer.countOf(added)
  })

  const { commit, stopped } = yield* Committer.make(content, (keys, outcomes) =>
    Effect.suspend(() => {
      for (const listener of listeners) listener(outcomes)
      return Pace.forEach(keys, (key) => watches.changed(key))
    }))

  // The digests do not show damage, so no other member would repair it.
  const unreadable = (cause: Storage.StorageError): GossipError => {
    const { message, reason } = cause
    const remedy = reason === "Corrupt"
      ? ". A member with Raft repairs that by itself. For an agent, move its gossip directory away and restart it"
      : ""
    const error = new GossipError({
      reason: "Unavailable",
      message: `the member cannot read its gossip data: ${message}${remedy}`,
      cause
    })
    if (reason === "Corrupt") Deferred.doneUnsafe(stopped, Effect.fail(error))
    return error
  }

  const running = Effect.suspend(() => Deferred.isDoneUnsafe(stopped) ? Deferred.await(stopped) : Effect.void)
  yield* Effect.forkScoped(
    Effect.onExit(Effect.ignore(Deferred.await(stopped)), () => Effect.sync(() => watches.stop())),
    { startImmediately: true }
  )

  // The bytes are held until the end, also if the caller has gone.
  const offer = (offer: Offer.Offer): Effect.Effect<Offer.Outcome, GossipError> =>
    Effect.uninterruptible(Effect.suspend(() => {
      if (Deferred.isDoneUnsafe(stopped)) return Deferred.await(stopped)
      const bytes = offer.values.reduce((sum, { value }) => sum + value.length, 1024 * Offer.countOf(offer))
      if (pendingBytes + bytes > Limits.pendingBytesMax) {
        return new GossipError({ reason: "Busy", message: "too many values wait to be stored: try again later" })
      }
      pendingBytes += bytes
      const stored = Effect.flatMap(Offer.check(content, verify, offer), commit)
      return Effect.onExitPrimitive(stored, () => void (pendingBytes -= bytes))
    }))

  const prove = Effect.fnUntraced(function*<A extends Head>(
    stored: ReadonlyArray<A | undefined>,
    isWanted?: (head: Head) => boolean
  ) {
    yield* running
    const now = yield* Clock.currentTimeMillis
    const proven: Array<Proven<A> | undefined> = []
    yield* Pace.forEach(stored, (head) => {
      if (head === undefined || isWanted?.(head) === false) return void proven.push(undefined)
      const grants = authority.proofOf(head, now)
      content.noteRead(head.key, grants !== undefined)
      proven.push(grants && { ...head, grants, signerKey: authority.signerOf(grants) })
    })
    return proven
  })

  return Replica.of({
    content,
    watches,
    offer,
    stored: Effect.andThen(
      Effect.ignore(commit({ origin: "client", rules: [], values: [], refused: new Map() })),
      running
    ),
    running,
    digests: () => content.digests(),
    values: (keys) => Effect.flatMap(Effect.mapError(Rows.getValues(storage, keys), unreadable), (all) => prove(all)),
    heads: (keys) => Effect.flatMap(Effect.mapError(Rows.getHeads(storage, keys), unreadable), (all) => prove(all)),
    scan: (prefix, isWanted) =>
      Rows.heads(storage, prefix).pipe(
        Stream.mapError(unreadable),
        Stream.onStart(running),
        Stream.chunks,
        Stream.mapEffect((page) => prove(page, isWanted)),
        Stream.flattenIterable,
        Stream.filter((head) => head !== undefined)
      ),
    onCommit: (listener) =>
      Effect.acquireRelease(
        Effect.sync(() => void listeners.add(listener)),
        () => Effect.sync(() => listeners.delete(listener))
      ),
    stopped: Deferred.await(stopped)
  })
})

/** Fails as `Foreign` if the storage holds the tree of another root. */
export const layer = (root: PublicKey): Layer.Layer<Replica, Storage.StorageError, Storage.Storage | Signatures> =>
  Layer.effect(Replica, make(root))
