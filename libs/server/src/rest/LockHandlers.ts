/**
 * Serves locks and elections, with the keys that the Effect client uses: each rival puts `NAME/LEASE`, and the oldest
 * key holds the lock. A request never deletes its key by itself. Its client may have repeated it on another member, and
 * hold the lock by now. So a single try puts its key only if that takes the lock.
 */
import { Status } from "@dkv/http2"
import { Bytes } from "@dkv/protocol"
import type { Operation } from "@dkv/protocol"
import { Effect, Option } from "effect"
import { HttpApiBuilder } from "effect/http-api"
import { invalid, noData } from "../http/Failures.ts"
import * as Limits from "../Limits.ts"
import { Api } from "./Api.ts"
import { type Asked, Asking, read, transact, watch } from "./Asking.ts"
import * as Json from "./Json.ts"
import { remove } from "./KeyHandlers.ts"
import type { Holder } from "./LeaseApi.ts"
import { millisOf } from "./Schemas.ts"

const end = Bytes.empty
const free = Status.make("NotFound", "the lock has no holder")
const gone = Status.make("NotFound", "the place in line is gone: its lease has ended, or it was released")
const taken = Status.make(
  "Aborted",
  "the lock is still taken, and the lease keeps its place in line: ask again, or leave with DELETE"
)
const takenNow = Status.make("Aborted", "the lock is taken, and nothing was changed: try again later")
const unsettled = Status.make(
  "Unavailable",
  "keys below the name of the lock change too fast for a single try, and nothing was changed: try again"
)

const keyOf = (lease?: number): Asked<Buffer> =>
  Asking.useSync(({ key }) => Buffer.concat([key, Buffer.from(`/${lease?.toString(16) ?? ""}`)]))

const get = (key: Uint8Array, revision: number): Asked<Operation.KeyValue | undefined> =>
  Effect.map(read(Json.rangeOf({ key, end }, { revision })), ({ kvs }) => kvs[0])

/** The place just before the one with this token, or without a token the first, and the revision of the search. */
const findPlace = Effect.fnUntraced(function*(token?: number) {
  const prefix = yield* keyOf()
  const isPlace = ({ createRevision, key, lease }: Operation.KeyValue): boolean =>
    createRevision !== token && lease > 0 &&
    Bytes.text(key.subarray(prefix.length)).replace(/-\d+$/, "") === lease.toString(16)
  let bound = token ?? 0
  let revision = 0
  while (true) {
    const part = token === undefined ? { minCreateRevision: bound } : { maxCreateRevision: bound, reverse: true }
    const page = yield* read(
      Json.rangeOf(Json.below(prefix), { ...part, sortBy: "createRevision", keysOnly: true, revision })
    )
    revision ||= page.revision
    const place = page.kvs.find(isPlace)
    if (place !== undefined || !page.more) return { place, revision }
    bound = page.kvs.at(-1)!.createRevision + (token === undefined ? 1 : -1)
  }
})

/** Returns when the key was deleted after `revision`, or when the watch has ended. */
const untilDeleted = (key: Uint8Array, revision: number): Asked<unknown> =>
  Effect.scoped(Effect.flatMap(
    watch({ key, end, from: revision + 1, previous: false, puts: false, deletes: true }),
    (next) => Effect.repeat(next, { while: (all) => all.every(({ _tag }) => _tag === "Begun" || _tag === "Progress") })
  ))

const awaitTurn = Effect.fnUntraced(function*({ createRevision: token, key }: Operation.KeyValue, waitMillis: number) {
  const look = Effect.tap(
    findPlace(token),
    Effect.filterOrFail(get(key, 0), (own) => own?.createRevision === token, () => gone)
  )
  let before = yield* look
  if (before.place === undefined) return
  const inTime = yield* Effect.gen(function*() {
    for (; before.place !== undefined; before = yield* look) {
      yield* Effect.raceFirst(untilDeleted(before.place.key, before.revision), untilDeleted(key, before.revision))
    }
  }).pipe(Effect.timeoutOption(waitMillis))
  // The watches are also silent if the cluster has just gone away. Only a read shows that the lock is still taken.
  if (Option.isNone(inTime) && (yield* look).place !== undefined) return yield* Effect.fail(taken)
})

type Put = Extract<Operation.Step, { readonly _tag: "Put" }>

/** Returns the key, or undefined if a condition is not met. A put keeps the create revision of a key that exists. */
const enter = (put: Put, conditions: ReadonlyArray<Operation.Condition>): Asked<Operation.KeyValue | undefined> =>
  Effect.map(
    transact({ conditions, success: [put, Json.rangeOf({ key: put.key, end }, {})] }),
    ({ results }) => (results[1] as Operation.RangeResult | undefined)?.kvs[0]
  )

/** Takes the lock if it is free, or if this lease holds it. It reads first, so without a cluster nothing is proposed. */
const tryOnce = Effect.fnUntraced(function*(put: Put) {
  const line = Json.below(yield* keyOf())
  for (let round = 0; round < Limits.restLockRoundsMax; round++) {
    const { place, revision } = yield* findPlace()
    if (place !== undefined && Buffer.compare(place.key, put.key) !== 0) return yield* Effect.fail(takenNow)
    const unchanged: Operation.Condition = place === undefined
      ? { ...line, target: "createRevision", relation: "<", expected: revision + 1 }
      : { key: put.key, end, target: "createRevision", relation: "=", expected: place.createRevision }
    const own = yield* enter(put, [unchanged])
    if (own !== undefined) return own
  }
  return yield* Effect.fail(unsettled)
})

/** After the key was put, an error must not say that nothing was changed. */
const inLine = (status: Status.Status): Status.Status =>
  status.code === "Unavailable"
    ? Status.make("DeadlineExceeded", `the lease keeps its place in line, so repeat the request: ${status.message}`)
    : status

const holderOf = (place: Operation.KeyValue): typeof Holder.Type => ({
  ...Json.fromKeyValue(place),
  token: place.createRevision
})

export const layer = HttpApiBuilder.group(Api, "locks", (handlers) =>
  handlers.handleAll({
    take: Effect.fnUntraced(function*({ payload }) {
      // A witness could put the key, but not wait for its turn.
      if ((yield* Asking).kv.watches === undefined) return yield* Effect.fail(noData)
      const { lease, wait } = payload
      const value = (yield* Json.bytesOf(payload, "value")) ?? Bytes.empty
      const put: Put = { _tag: "Put", key: yield* keyOf(lease), value, lease }
      if (payload.tryOnce === true) {
        if (wait !== undefined && millisOf(wait) > 0) {
          return yield* Effect.fail(invalid("give wait or tryOnce, not both"))
        }
        return holderOf(yield* tryOnce(put))
      }
      const own = (yield* enter(put, []))!
      yield* Effect.mapError(awaitTurn(own, wait === undefined ? Limits.restLockWaitMillis : millisOf(wait)), inLine)
      return holderOf(own)
    }),
    holder: Effect.fnUntraced(function*() {
      const { place, revision } = yield* findPlace()
      return holderOf((place && (yield* get(place.key, revision))) ?? (yield* Effect.fail(free)))
    }),
    release: ({ query }) => Effect.flatMap(keyOf(query.lease), (key) => remove({ key, end }))
  }))
