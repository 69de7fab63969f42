/** What any process can do with a run: start it, send it an event, wake it, and read its result. */
import * as Values from "../large/Values.ts"
import * as Exits from "../journal/Exits.ts"
import * as Uploads from "../large/Uploads.ts"
import type { Client, ClientError } from "@dkv/client"
import { Clock, Effect, Option, Stream } from "effect"
import type { ClusterError } from "effect/cluster"
import * as Limits from "@dkv/shards/base/Limits"
import * as StoredRequests from "@dkv/shards/storage/StoredRequests"
import * as Changes from "@dkv/shards/storage/Changes"
import { type Commits, orPersistenceError } from "@dkv/shards/storage/Commits"
import type { Address, Entity, Layout } from "@dkv/shards/storage/Layout"
import { ranks } from "@dkv/shards/storage/space/Thresholds"
import * as Records from "@dkv/shards/storage/Records"
import type { Store } from "@dkv/shards/storage/Store"
import * as Format from "../journal/Format.ts"
import * as IdempotencyReceipts from "./IdempotencyReceipts.ts"
import * as Seeds from "./Seeds.ts"
import * as Undelivered from "./Undelivered.ts"

export interface Access {
  readonly store: Store
  readonly commits: Commits
  readonly nextId: () => string
}

type Written<A> = Effect.Effect<A, ClusterError.PersistenceError>

export interface Found {
  readonly start: Format.Row
  /** The create revision and the mod revision of the start. */
  readonly created: number
  readonly written: number
  readonly result: Format.Result | undefined
  readonly replyId: string | undefined
  /** The mod revision of the reply, or 0. A short run has none. */
  readonly replied: number
  readonly head: Format.Head | undefined
  /** A start waits for its end, to take its place. */
  readonly isReplaced: boolean
}

/** A run without its steps. */
export const find = Effect.fnUntraced(
  function*(store: Store, entity: Entity): Effect.fn.Return<Found | undefined, ClientError> {
    const { client, layout } = store
    const key = layout.keyed(entity, "run", "")
    const first = Option.getOrUndefined(yield* client.get(key))
    if (first === undefined) return undefined
    let start = Records.decode<Format.Row>(first)
    const { kvs } = yield* client.getMany([
      key,
      layout.replies(start.envelope.requestId),
      layout.keyed(entity, "head", ""),
      layout.replacement(entity)
    ])
    const [again, reply, head, replacement] = kvs.map(Option.getOrUndefined)
    // A run that was removed or replaced between the two reads would seem to be running.
    if (again?.modRevision !== first.modRevision && idIn(again) !== start.envelope.requestId) {
      return yield* find(store, entity)
    }
    if (again!.modRevision !== first.modRevision) start = Records.decode(again!)
    const replies = reply && Records.decode<Records.Replies>(reply)
    return {
      start,
      created: first.createRevision,
      written: again!.modRevision,
      ...Format.endOf(start, replies),
      replied: reply?.modRevision ?? 0,
      head: head && Records.decode<Format.Row>(head).head,
      isReplaced: replacement !== undefined
    }
  }
)

/** The result of a run with its value, if it has one. */
export const resultOf = (store: Store, run: Entity): Effect.Effect<Format.Result | undefined, ClientError> =>
  Effect.flatMap(
    find(store, run),
    (found): Effect.Effect<Format.Result | undefined, ClientError> =>
      found?.result?._tag === "Complete"
        ? Effect.map(unpack(store, run, found.result.exit), (exit) => ({ _tag: "Complete", exit }))
        : Effect.succeed(found?.result)
  )

/** An exit of this run with its value, which is read if it is large. */
export const unpack = (store: Store, run: Entity, exit: Exits.Json): Effect.Effect<Exits.Json, ClientError> =>
  exit.large === undefined
    ? Effect.succeed(exit)
    : Effect.map(Values.load(store, run, [exit.large]), () => Exits.unpacked(exit))

/** That of a stored start. */
export const idIn = (stored: Client.KeyValue | undefined): string | undefined =>
  stored && Records.decode<Format.Row>(stored).envelope.requestId

/** Returns when the key of this run has another one, or none. */
export const awaitReplacement = (
  { client, layout }: Store,
  { envelope }: Format.Row
): Effect.Effect<void, ClientError> => {
  const key = layout.keyed(envelope.address, "run", "")
  return Stream.runDrain(Stream.takeWhile(client.follow({ key }), (keys) => idIn(keys.get(key)) === envelope.requestId))
}

/** The keys of which one will have the result of this run. */
export const keysOfResult = (layout: Layout, { envelope, isDirect }: Format.Row): Array<string> => [
  layout.replies(envelope.requestId),
  ...isDirect ? [layout.keyed(envelope.address, "run", "")] : []
]

export const listingOf = (
  layout: Layout,
  { envelope: { address, requestId } }: Format.Row,
  status: Format.Status
): string => layout.run(status, address, Format.timeOf(requestId))

/**
 * Returns false if the run exists already, or if the secret of its workflow has just changed. Within a transaction, only the commit
 * shows the first. With `given`, which is from `FirstPayload.shapeOf`, the payloads are then compared later.
 */
export const start = (access: Access, row: Format.Row, given?: unknown): Written<boolean> =>
  Uploads.before(access, row.envelope.address, [row.large], putStart(access, row, given))

const putStart = Effect.fnUntraced(function*(access: Access, row: Format.Row, given: unknown) {
  const { nextId, store, store: { layout } } = access
  const { address } = row.envelope
  if ((yield* Changes.current) !== undefined) {
    const notice = given === undefined
      ? undefined
      : () => Undelivered.messageOf(access, address, row.ownKey, { name: "start", input: { start: row, given } })
    return yield* send(access, row, undefined, notice, Seeds.checkInCommit(layout, row, nextId))
  }
  const stamped = yield* Seeds.stampAgain(store, row)
  return yield* send(access, { ...stamped, isListed: true }, (changes) => {
    Seeds.expect(layout, changes, stamped)
    changes.writes.set(listingOf(layout, row, "running"), new Uint8Array())
  })
}, orPersistenceError)

/**
 * Stores an event, unless the run has one with its name, or was removed. An event may come before its run, and then goes to `early`.
 * The result is also true for a repeated idempotency key.
 *
 * Within a transaction, another sender may still come first. The result is then true, and the commit stores `notice` in the place of
 * the event.
 */
export const signal = Effect.fnUntraced(
  function*(
    access: Access,
    entity: Entity,
    { idempotencyKey, step, ...given }: Format.Event & IdempotencyReceipts.Keyed,
    early?: Address,
    notice?: () => Changes.Notice
  ) {
    const { client, layout } = access.store
    const event = { ...given, exit: Exits.packed(given.exit) }
    const keys = [layout.keyed(entity, "run", ""), layout.keyed(entity, "deferred", event.name), layout.removed(entity)]
    while (true) {
      const [run, earlier, removed] = (yield* client.getMany(keys)).kvs.map(Option.getOrUndefined)
      const receipt = yield* IdempotencyReceipts.read(access.store, entity, event.name, { idempotencyKey, step })
      if (receipt.exists) return true
      const isLate = removed !== undefined && !(yield* startsInCommit(layout, entity))
      const address = run === undefined ? isLate ? undefined : early : addressIn(run)
      if (earlier !== undefined || address === undefined) return false
      const sentAt = yield* Clock.currentTimeMillis
      const row = { ...Format.row(access.nextId(), address, "deferred", event.name, event), sentAt }
      const expectRun = (changes: Changes.Changes): void => {
        changes.created.set(keys[0]!, run?.createRevision ?? 0)
        receipt.put(changes, row.envelope.requestId)
        // A run that is killed must be able to interrupt its children.
        if (rankOf(event.name) > ranks.newWork) changes.rank = ranks.control
      }
      const transaction = yield* Changes.current
      if (transaction !== undefined) receipt.put(transaction, row.envelope.requestId)
      if (yield* Uploads.before(access, address, [event.exit.large], send(access, row, expectRun, notice))) return true
    }
  },
  orPersistenceError
)

/** The rank in a full store of a run that has this event. */
export const rankOf = (event: string | undefined): number => {
  const { interrupt, interruptNow, kill } = Format.control
  if (Format.interruptModes.some((mode) => event === Format.control[mode])) return ranks.undo
  return event === kill ? ranks.control : event === interrupt || event === interruptNow ? ranks.undo : ranks.newWork
}

/** Whether the transaction of this fiber starts the run. Its events are then not late, although an earlier run has been removed. */
export const startsInCommit = (layout: Layout, entity: Entity, isTaken = false): Effect.Effect<boolean> =>
  Effect.map(
    Changes.current,
    (transaction) =>
      (!isTaken && transaction?.findKeyed(layout.keyed(entity, "run", "")) !== undefined) ||
      transaction?.chain.some(({ writes }) =>
        writes.keys().some((key) => key.startsWith(layout.startRequests(entity)))
      ) === true
  )

const addressIn = (stored: Client.KeyValue): Address => Records.decode<Format.Row>(stored).envelope.address

/** Sends an event for the engine. Returns false if the run is missing or has finished. */
export const command = Effect.fnUntraced(
  function*(access: Access, entity: Entity, name: string, value: unknown = null) {
    const found = yield* find(access.store, entity)
    if (found === undefined || found.result?._tag === "Complete") return false
    yield* signal(access, entity, { name, exit: { _tag: "Success", value } })
    return true
  },
  orPersistenceError
)

/** Lets a run go on that is suspended, paused or blocked. Returns the status that it had. */
export const resume = Effect.fnUntraced(function*(access: Access, entity: Entity) {
  const { commits, nextId, store } = access
  while (true) {
    const found = yield* find(store, entity)
    if (found === undefined) return undefined
    const { address, requestId } = found.start.envelope
    const status = Format.statusOf(found.result, found.head)
    const rank = found.head?.undoing === undefined && !found.start.isUndo ? ranks.newWork : ranks.undo
    if (status === "blocked") yield* commits.attempt((changes) => wake(store.layout, changes, nextId(), address))
    if (
      found.result?._tag !== "Suspended" ||
      (yield* StoredRequests.reset(store, commits, requestId, found.replyId, rank))
    ) {
      return status
    }
  }
}, orPersistenceError)

/** Adds a message that wakes the steps with this topic: the id of a child, or that of a ticket. */
export const wake = (
  layout: Layout,
  { writes }: Changes.Changes,
  requestId: string,
  address: Address,
  topic?: string
): void => {
  const row = Format.row(requestId, address, "resume", undefined, { childExecutionId: topic })
  writes.set(layout.pending(row.envelope), Records.encode({ ...row, isSingle: true }))
}

/** Adds writes to the transaction of this fiber, or else commits them. Returns false at a conflict. */
export const joinOrAttempt = ({ commits }: Access, fill: (changes: Changes.Changes) => void): Written<boolean> =>
  Effect.flatMap(
    Changes.current,
    (transaction) =>
      transaction === undefined ? commits.attempt(fill) : Effect.as(Effect.sync(() => fill(transaction)), true)
  )

/** Stores a request unless its key exists. Within a transaction it joins that, with `check` and without `more`. A duplicate then writes `notice`. */
export const send = (
  { commits, store: { layout } }: Access,
  row: Format.Row,
  more?: (changes: Changes.Changes) => void,
  notice?: () => Changes.Notice,
  check?: Changes.Keyed["check"]
): Written<boolean> =>
  Effect.flatMap(Changes.current, (transaction) => {
    const [name, value] = [Records.nameOf(row), Records.encode(row)]
    const keys = [layout.request(name), layout.pending(name)] as const
    const bytes = value.length > Limits.recordBytesMax
      ? Records.encode({ envelope: row.envelope, key: row.key }).length
      : 0
    if (bytes > Limits.recordBytesMax) return Effect.die(Records.tooLarge(row, bytes))
    if (transaction !== undefined) {
      transaction.addKeyed(keys[0], { requestId: name.requestId, keys, value, notice: notice?.(), check })
      return Effect.succeed(true)
    }
    return commits.attempt((changes) => {
      if (row.isUndo) changes.rank = ranks.undo
      changes.expected.set(keys[0], 0)
      for (const key of keys) changes.writes.set(key, value)
      more?.(changes)
    })
  })
