/**
 * Acts on the requests for the next run of a key (`StartRequests.ts`). The sender and the owner of the run may both do so at once,
 * because each commit has conditions on all that it has read.
 *
 * 1. While the run has not finished, a request to replace it sends an interrupt.
 * 2. When it has finished, or if there is none, the next run begins: that of the replacement, or else that of the oldest request.
 * 3. One commit puts the new start in the place of the old one, and deletes its request. So a reader always finds a run, and
 *    each request begins at most one.
 * 4. The new run gets the events that were sent since its request, and those of all other requests. After a replacement, it also gets
 *    the one that has begun the old run.
 */
import { Client, type ClientError } from "@dkv/client"
import { Effect, Option, Stream } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import type { Changes } from "@dkv/shards/storage/Changes"
import { orPersistenceError } from "@dkv/shards/storage/Commits"
import type { Address, Entity } from "@dkv/shards/storage/Layout"
import { ranks } from "@dkv/shards/storage/space/Thresholds"
import * as Records from "@dkv/shards/storage/Records"
import type { Store } from "@dkv/shards/storage/Store"
import * as Format from "../journal/Format.ts"
import * as EventQueue from "../requests/EventQueue.ts"
import * as RunRequests from "../requests/RunRequests.ts"
import * as Seeds from "../requests/Seeds.ts"
import * as PreviousRun from "./PreviousRun.ts"
import * as StartRequests from "./StartRequests.ts"
import * as ShortRuns from "../short/ShortRuns.ts"

interface Request extends StartRequests.Stored {
  readonly key: string
  readonly revision: number
}

/** What the requests of a run come to. Mutable. */
interface Survey {
  oldest?: Request
  /** The keys of those without an event. A run that has not finished makes them void. */
  readonly plain: Array<string>
}

/** With `startIds`, it looks only at those requests while the run has not finished. */
export const advance = Effect.fnUntraced(
  function*(access: PreviousRun.Access, run: Entity, startIds?: ReadonlyArray<string>) {
    const { commits, store, store: { client, layout } } = access
    while (true) {
      const replacement = Option.getOrUndefined(Option.map(yield* client.get(layout.replacement(run)), requestOf))
      const found = yield* RunRequests.find(store, run)
      if (found !== undefined && found.result?._tag !== "Complete" && replacement !== undefined) {
        if (yield* interrupt(access, found, replacement)) return
        continue
      }
      const isOver = found === undefined || found.result?._tag === "Complete"
      const survey = yield* requeue(access, found, run, isOver ? undefined : startIds, replacement)
      if (survey === undefined) continue
      const next = replacement ?? survey.oldest
      if (next !== undefined && found?.start.result !== undefined) {
        yield* ShortRuns.expand(store, commits, found)
        continue
      }
      if (isOver && next !== undefined) {
        yield* begin(access, found, next, survey, replacement?.revision ?? 0)
        if (survey.plain.length === Limits.batchMax) startIds = undefined
        continue
      }
      if (survey.plain.length === 0) return
      // The run may have finished since, and a request may have come after that.
      const isVoid = yield* commits.attempt((changes) => {
        expectSame(store, changes, found!)
        changes.removals.push(...survey.plain)
      })
      if (isVoid && survey.plain.length < Limits.batchMax) return
    }
  },
  orPersistenceError
)

/** Returns false if the run or the request has changed meanwhile. */
const interrupt = Effect.fnUntraced(
  function*(access: RunRequests.Access, found: RunRequests.Found, replacement: Request) {
    const { nextId, store, store: { client, layout } } = access
    const { address } = found.start.envelope
    const name = Format.control.interrupt
    // The end of an interrupted run leads to another look.
    if (Option.isSome(yield* client.get(layout.keyed(address, "deferred", name)))) return true
    return yield* RunRequests.send(access, StartRequests.interruptOf(nextId(), address), (changes) => {
      changes.rank = ranks.control
      changes.expected.set(replacement.key, replacement.revision)
      expectSame(store, changes, found)
    })
  }
)

/**
 * Gives the run the events of the requests that it lacks. Those of a replacement have been held back, and the removal of a finished
 * run takes any others along. Returns undefined if something has changed meanwhile.
 */
const requeue = Effect.fnUntraced(function*(
  { commits, nextId, store, store: { client, layout } }: RunRequests.Access,
  found: RunRequests.Found | undefined,
  run: Entity,
  startIds: ReadonlyArray<string> | undefined,
  replacement: Request | undefined
) {
  const survey: Survey = { plain: [] }
  // A backlog of thousands takes a few pages, and not a read for each request.
  const unread = startIds !== undefined ? [] : yield* Stream.runCollect(
    client.stream({ prefix: layout.requests(run, Format.queuedTag), keysOnly: true })
  )
  const known = new Set(unread.map(({ key }) => Client.keyText(key)))
  const restore = Effect.fnUntraced(function*(request: Request) {
    const { event, key, revision, start } = request
    if (revision < (survey.oldest?.revision ?? Infinity)) survey.oldest = request
    if (event === undefined) {
      if (survey.plain.length < Limits.batchMax) survey.plain.push(key)
      return true
    }
    const { address } = (found?.start ?? start).envelope
    const queued = EventQueue.keyOf(layout, address, event)
    if (known.has(queued) || Option.isSome(yield* client.get(queued))) return true
    return yield* commits.attempt((changes) => {
      changes.expected.set(key, revision).set(queued, 0).set(layout.replacement(address), replacement?.revision ?? 0)
      if (found !== undefined) expectSame(store, changes, found)
      EventQueue.add(layout, changes, address, { ...event, revision }, nextId())
    })
  })
  const failure = yield* Stream.runHead(
    Stream.filter(
      Stream.mapEffect(requestsOf(store, run, startIds), restore, { concurrency: Limits.readsMax }),
      (isDone) => !isDone
    )
  )
  return Option.isSome(failure) ? undefined : survey
})

/** It does nothing if the run or a request has changed meanwhile. */
const begin = Effect.fnUntraced(function*(
  access: PreviousRun.Access,
  found: RunRequests.Found | undefined,
  next: Request,
  { oldest, plain }: Survey,
  replacementRevision: number
) {
  const { commits, store: { layout } } = access
  const address: Address = (found ?? next).start.envelope.address
  const remove = found && (yield* PreviousRun.clear(access, found, next.revision, replacementRevision > 0))
  if (found !== undefined && remove === undefined) return
  // The event of a replacement may be behind others, and the run may end before it. With another id, the run leaves that request.
  const { requestId } = next.start.envelope
  const isFirst = oldest === undefined || oldest.start.envelope.requestId === requestId
  const envelope = { ...next.start.envelope, address, requestId: isFirst ? requestId : access.nextId() }
  const start: Format.Row = {
    ...yield* Seeds.stampAgain(access.store, next.start, found?.start),
    envelope,
    isListed: true,
    replacedAt: found && Math.max(found.replied, next.revision),
    inherited: remove?.inherited.length ? remove.inherited : undefined
  }
  const [key, value] = [layout.keyed(address, "run", ""), Records.encode(start)]
  yield* commits.attempt((changes) => {
    const { expected, writes } = changes
    expected.set(layout.replacement(address), replacementRevision).set(next.key, next.revision)
    Seeds.expect(layout, changes, start)
    if (remove === undefined) expected.set(key, 0)
    else remove.fill(changes)
    // A handler may have sent an interrupt to a run that was removed before its commit.
    if (remove === undefined) writes.set(layout.keyed(address, "deferred", Format.control.interrupt), undefined)
    for (const used of [next.key, StartRequests.keyOf(layout, address, envelope.requestId), ...plain]) {
      writes.set(used, undefined)
    }
    writes.set(key, value).set(layout.pending(envelope), value)
    writes.set(RunRequests.listingOf(layout, start, "running"), new Uint8Array())
  })
})

/** A run has no other result, and no successor, while its reply is the same. A running one has none, so its start counts too. */
const expectSame = ({ layout }: Store, { expected }: Changes, { replied, start, written }: RunRequests.Found): void =>
  void expected.set(layout.replies(start.envelope.requestId), replied).set(
    layout.keyed(start.envelope.address, "run", ""),
    written
  )

/** Without that which replaces the run. */
const requestsOf = (
  { client, layout }: Store,
  run: Entity,
  startIds: ReadonlyArray<string> | undefined
): Stream.Stream<Request, ClientError> =>
  Stream.map(
    startIds === undefined
      ? client.stream({ from: layout.startRequests(run), to: layout.replacement(run) })
      : Stream.fromIterableEffect(Effect.map(
        client.getMany(startIds.map((id) => StartRequests.keyOf(layout, run, id))),
        ({ kvs }) => kvs.flatMap(Option.toArray)
      )),
    requestOf
  )

const requestOf = (stored: Client.KeyValue): Request => ({
  ...Records.decode<StartRequests.Stored>(stored),
  key: Client.keyText(stored.key),
  revision: stored.modRevision
})
