/**
 * Locks and elections for clients that do not run the queue themselves (`LockKeys` of @dkv/protocol). The client of a call may
 * have repeated it on another member, and hold the lock by now. So a call deletes its key only while a rival is ahead of it, and
 * a single try puts its key only if that takes the lock.
 */
import { Bytes, KeyBounds, LockKeys } from "@dkv/protocol"
import type { Operation } from "@dkv/protocol"
import { Effect, Option, Schedule, Stream } from "effect"
import { type BackendError, errorOf, isTemporary, refuse } from "../../BackendError.ts"
import * as Limits from "../../Limits.ts"
import type { Call } from "../Call.ts"
import { CallerKeys, type Keys, single, transactionOf } from "../keys/Keys.ts"
import * as LockQueues from "./LockQueues.ts"
import * as Watches from "../keys/Watches.ts"

export interface Rival {
  readonly name: Uint8Array
  readonly lease: Operation.LeaseId
  /** For an election. */
  readonly value: Uint8Array
}

export interface Waiting {
  readonly waitMillis: number
  /** Called with the key of the caller when the lock is taken, and the call begins to wait. */
  readonly onWait?: (own: Operation.KeyValue) => void
  /** Called when the search for the queue takes long, because many other keys lie below the name. */
  readonly onLongSearch?: () => void
}

export interface Held {
  readonly holder: Operation.KeyValue
  /** A revision at which it has held the lock with this value. */
  readonly revision: number
}

type Place = Effect.Effect<Operation.KeyValue, BackendError>

/** The calls return the key of the holder. Its create revision is the fencing token. */
export interface Locks {
  /** Enters the queue, and waits. After `LockTaken` the lease has left the queue, unless a later call with it waits there. */
  readonly take: (rival: Rival, waiting: Waiting) => Place
  /** Takes the lock if it is free, or if this lease holds it. After `LockTaken` nothing was changed. */
  readonly tryTake: (rival: Rival) => Place
  /** Fails with `NotFound` if the lock is free. */
  readonly holder: (name: Uint8Array) => Place
  readonly queue: (name: Uint8Array) => Effect.Effect<LockQueues.Queue, BackendError>
  /** The present holder, each later one, and each new value. A holder that lasts for a moment may be left out. */
  readonly holders: (name: Uint8Array) => Stream.Stream<Held, BackendError>
  /** Releases the lock, or leaves its queue. */
  readonly release: (name: Uint8Array, lease: Operation.LeaseId) => Effect.Effect<Operation.DeleteResult, BackendError>
}

export const make = (call: Call): Locks => {
  const keys = new CallerKeys(call)
  // A witness could put the key, but not wait for the lock.
  const hasData = Effect.mapError(call.shared.store.canWatch, (error) => errorOf(error, undefined))
  return {
    take: Effect.fnUntraced(function*(rival, waiting) {
      yield* hasData
      const own = (yield* enter(keys, rival, []))!
      yield* Effect.mapError(untilFirst(keys, Watches.make(call), rival.name, own, waiting), afterEntering)
      return own
    }),
    tryTake: (rival) => Effect.andThen(hasData, tryTake(keys, rival)),
    holder: Effect.fnUntraced(function*(name) {
      return (yield* findHolder(keys, name)).holder ?? (yield* free)
    }),
    queue: (name) => LockQueues.list(keys, prefixOf(name), find(keys, name, "first")),
    holders: (name) =>
      Stream.forever(Stream.unwrap(nextHolder(keys, Watches.make(call), name))).pipe(
        Stream.changesWith((one, other) => one.holder.modRevision === other.holder.modRevision)
      ),
    release: (name, lease) => keys.run({ _tag: "Delete", key: keyOf(name, lease), end })
  }
}

const end = Bytes.empty
const free = refuse("NotFound", "the lock has no holder")
const gone = refuse("NotFound", "the place in the queue is gone: its lease has ended, or it was released")
const stillTaken = refuse("LockTaken", "the lock is still taken, so this request has left its queue: try again later")
const taken = refuse("LockTaken", "the lock is taken, and nothing was changed: try again later")
const unsettled = refuse(
  "Busy",
  "keys below the name of the lock change too fast for a single try, and nothing was changed: try again"
)

/** After the key was put, an error must not say that nothing was changed. */
const afterEntering = (error: BackendError): BackendError =>
  isTemporary(error)
    ? refuse("Unknown", `the lease keeps its place in the queue, so repeat the request: ${error.message}`)
    : error

const prefixOf = (name: Uint8Array): Uint8Array => Bytes.concat([name, Bytes.utf8(LockKeys.prefixOf(""))])

const keyOf = (name: Uint8Array, lease: Operation.LeaseId): Uint8Array =>
  Bytes.concat([name, Bytes.utf8(LockKeys.keyOf("", lease))])

const find = (
  keys: Keys,
  name: Uint8Array,
  wanted: LockKeys.Wanted,
  onLongSearch?: () => void
): Effect.Effect<LockKeys.Found, BackendError> => {
  const prefix = prefixOf(name)
  const range = { _tag: "Range", ...KeyBounds.ofPrefix(prefix) } as const
  return LockKeys.find(
    prefix.length,
    wanted,
    ({ limit, reverse, ...details }) => Effect.map(keys.run({ ...range, limit, reverse, details }), (page) => {
      if (page.more && limit > LockKeys.last.limit) onLongSearch?.()
      return page
    })
  )
}

const findHolder = Effect.fnUntraced(function*(keys: Keys, name: Uint8Array) {
  const { place, revision } = yield* find(keys, name, "first")
  return { holder: place && (yield* keys.run({ ...single(place.key), details: { revision } })).kvs[0], revision }
})

/** The present holder with each of its values. The stream ends when the holder goes, or when a free lock may have got one. */
const nextHolder = Effect.fnUntraced(function*(keys: Keys, watches: Watches.Watches, name: Uint8Array) {
  const { holder, revision } = yield* findHolder(keys, name)
  const range = holder === undefined ? KeyBounds.ofPrefix(prefixOf(name)) : { key: holder.key, end }
  const next = yield* watches.one({ ...range, from: revision + 1, previous: false, puts: true, deletes: true })
  const values = Stream.fromIterableEffectRepeat(next).pipe(
    Stream.takeWhile(({ _tag }) => _tag === "Begun" || _tag === "Progress" || _tag === "Changes"),
    Stream.flatMap((delivery) => Stream.fromIterable(delivery._tag === "Changes" ? delivery.changes : [])),
    Stream.takeWhile(({ kv }) => holder !== undefined && kv.version > 0),
    Stream.map(({ kv }): Held => ({ holder: kv, revision: kv.modRevision }))
  )
  return Stream.concat(Stream.fromIterable(holder === undefined ? [] : [{ holder, revision }]), values)
})

/** Returns the key, or undefined if a condition is not met. A put keeps the create revision of a key that exists. */
const enter = (
  keys: Keys,
  { lease, name, value }: Rival,
  conditions: ReadonlyArray<Operation.Condition>
): Effect.Effect<Operation.KeyValue | undefined, BackendError> => {
  const key = keyOf(name, lease)
  // Without the value the result is small, so that many rivals enter in one group.
  const own = { ...single(key), details: { keysOnly: true } }
  return Effect.map(
    keys.run(transactionOf({ conditions, success: [{ _tag: "Put", key, value, lease }, own] })),
    ({ results }) => {
      const found = (results[1] as Operation.RangeResult | undefined)?.kvs[0]
      return found && { ...found, value }
    }
  )
}

/** It reads first, so without a cluster nothing is proposed. */
const tryTake = Effect.fnUntraced(function*(keys: Keys, rival: Rival) {
  const key = keyOf(rival.name, rival.lease)
  const queue = KeyBounds.ofPrefix(prefixOf(rival.name))
  for (let round = 0; round < Limits.restLockRoundsMax; round++) {
    const { place, revision } = yield* find(keys, rival.name, "first")
    if (place !== undefined && Buffer.compare(place.key, key) !== 0) return yield* taken
    const unchanged: Operation.Condition = place === undefined
      ? { ...queue, target: "createRevision", relation: "<", expected: revision + 1 }
      : { key, end, target: "createRevision", relation: "=", expected: place.createRevision }
    const own = yield* enter(keys, rival, [unchanged])
    if (own !== undefined) return own
  }
  return yield* unsettled
})

const untilFirst = Effect.fnUntraced(function*(
  keys: Keys,
  watches: Watches.Watches,
  name: Uint8Array,
  own: Operation.KeyValue,
  { onLongSearch, onWait, waitMillis }: Waiting
) {
  const look = Effect.filterOrFail(
    find(keys, name, { before: own.createRevision }, onLongSearch),
    ({ isGone }) => !isGone,
    () => gone
  )
  let before = yield* look
  if (before.place === undefined) return
  onWait?.(own)
  const inTime = yield* Effect.gen(function*() {
    for (; before.place !== undefined; before = yield* look) {
      const { place, revision } = before
      yield* Effect.raceFirst(untilDeleted(watches, place.key, revision), untilDeleted(watches, own.key, revision))
    }
  }).pipe(
    // A call without a time limit outlasts a time without a leader. It does not put its key again: its client may be gone.
    Effect.retry({
      while: (error) => waitMillis === Infinity && isTemporary(error),
      schedule: Schedule.spaced(Limits.lockRetryMillis)
    }),
    Effect.timeoutOption(waitMillis)
  )
  if (Option.isSome(inTime)) return
  // The watches are also silent if the cluster has just gone away. Only a read shows that the lock is still taken.
  for (before = yield* look; before.place !== undefined; before = yield* look) {
    if (yield* leaveBehind(keys, own, before.place)) return yield* stillTaken
  }
})

/** Returns false if that rival has gone, so the lease may hold the lock. A key that a later call has put again stays for that call. */
const leaveBehind = (
  keys: Keys,
  own: Operation.KeyValue,
  rival: Operation.KeyValue
): Effect.Effect<boolean, BackendError> => {
  const remove = transactionOf({
    conditions: [{ key: own.key, end, target: "modRevision", relation: "=", expected: own.modRevision }],
    success: [{ _tag: "Delete", key: own.key, end }]
  })
  const isAhead = {
    key: rival.key,
    end,
    target: "createRevision",
    relation: "=",
    expected: rival.createRevision
  } as const
  return Effect.map(keys.run(transactionOf({ conditions: [isAhead], success: [remove] })), ({ succeeded }) => succeeded)
}

/** Returns when the key was deleted after `revision`, or when the watch has ended. */
const untilDeleted = (
  watches: Watches.Watches,
  key: Uint8Array,
  revision: number
): Effect.Effect<unknown, BackendError> =>
  Effect.scoped(Effect.flatMap(
    watches.one({ key, end, from: revision + 1, previous: false, puts: false, deletes: true }),
    (next) => Effect.repeat(next, { while: (all) => all.every(({ _tag }) => _tag === "Begun" || _tag === "Progress") })
  ))
