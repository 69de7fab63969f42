/**
 * Runners of two layouts never own work at the same time. A new runner only calls until the last older one has gone. Then one
 * transaction ends the leases of all older processes, and raises the layout in the settings. That is exact:
 *
 * 1. It commits only if no runner is listed or has a shard, and no process has taken a number since the decision.
 * 2. An older process needs its lease to register, to take a shard, and to publish anything. A singleton needs a shard.
 * 3. It can use a new lease only with a number (`placement/Machines.ts`). From layout 5 on, it looks at the settings for that. Earlier
 *    ones do not, so all numbers are closed for them.
 *
 * A transaction is too small for all numbers. So the first ones go ahead, under the same conditions. They take nothing from a
 * process, and any runner goes on after a crash.
 */
import { Client, type ClientError, Transaction } from "@dkv/client"
import { Signal } from "@dkv/protocol"
import { Array as Arr, Deferred, Effect, Option, Scope } from "effect"
import { persistently } from "@dkv/shards/base/Retries"
import * as Machines from "@dkv/shards/placement/Machines"
import type { Permit } from "@dkv/shards/placement/Registry"
import type { Session, Tenure } from "@dkv/shards/placement/Session"
import type { ShardOwners } from "@dkv/shards/placement/ShardOwners"
import { stepsOf } from "@dkv/shards/storage/Changes"
import * as Records from "@dkv/shards/storage/Records"
import * as SharedSettings from "@dkv/shards/storage/SharedSettings"
import { knownLayout } from "@dkv/shards/storage/SharedSettings"
import type { Store } from "@dkv/shards/storage/Store"
import * as Decision from "./Decision.ts"
import * as OlderRunLocks from "./OlderRunLocks.ts"
import * as RunIndexRebuild from "./RunIndexRebuild.ts"

export interface Takeover extends Permit {
  /** A run that has started before this time may have records of layout 1. */
  readonly layout1Until: () => number
}

/** Returns when this runner may own shards, or waits for older runners. Each lease decides anew, because a restore can lower the layout. */
export const start = Effect.fnUntraced(function*(
  store: Store,
  session: Session,
  owners: ShardOwners
): Effect.fn.Return<Takeover, never, Scope.Scope> {
  const { layout } = store
  const changed = new Signal()
  owners.listen(() => changed.raise())
  const decided = Deferred.makeUnsafe<void>()
  let permitted = Deferred.makeUnsafe<Tenure>()
  let isWaiting = false
  let layout1Until = Infinity

  const wait = Effect.fnUntraced(function*(run: OlderRunLocks.RunLock | undefined) {
    if (!isWaiting) {
      yield* Effect.logInfo(
        `runners with an older dkv have the shards of ${layout.prefix}. This one only calls until the last of them has stopped`
      )
    }
    isWaiting = true
    yield* Deferred.succeed(decided, undefined)
    yield* run === undefined ? changed.wait : Effect.raceFirst(changed.wait, OlderRunLocks.untilChanged(store, run))
  })

  /** Returns whether this runner may own shards. */
  const round = Effect.gen(function*() {
    const reading = yield* read(store)
    const decision = Decision.decide(knownLayout, reading.facts)
    if (decision._tag === "Outdated") return yield* Effect.never
    if (decision._tag === "Wait") yield* wait(decision.run)
    if (decision._tag === "TakeOver") yield* takeOver(store, reading, decision)
    layout1Until = reading.layout1Until
    return decision._tag === "Own"
  })

  const hold = Effect.gen(function*() {
    const tenure = yield* session.tenure
    const ended = Deferred.makeUnsafe<void>()
    const end = Effect.suspend(() => {
      if (Deferred.isDoneUnsafe(permitted)) permitted = Deferred.makeUnsafe()
      return Deferred.succeed(ended, undefined)
    })
    yield* Scope.addFinalizer(tenure.scope, end)
    const permit = Effect.gen(function*() {
      yield* Effect.repeat(persistently("take over from older runners")(round), { until: (mayOwn) => mayOwn })
      isWaiting = false
      yield* Deferred.succeed(permitted, tenure)
      yield* Deferred.succeed(decided, undefined)
      return yield* Effect.never
    })
    yield* Effect.raceFirst(Deferred.await(ended), permit)
  })
  yield* Effect.forkScoped(Effect.forever(hold))
  yield* Deferred.await(decided)
  return {
    tenure: Effect.suspend(() => Deferred.await(permitted)),
    isWaiting: () => isWaiting,
    layout1Until: () => layout1Until
  }
})

interface Reading {
  readonly facts: Decision.Facts<OlderRunLocks.RunLock>
  readonly revision: number
  readonly settings: Option.Option<Client.KeyValue>
  readonly layout1Until: number
  /** By the leases of evicted runners. */
  readonly marks: ReadonlyMap<number, Client.KeyValue>
}

const read = Effect.fnUntraced(function*(store: Store): Effect.fn.Return<Reading, ClientError> {
  const { client, layout } = store
  const { kvs: [settings, listed], revision } = yield* client.getMany([layout.settings, layout.runsAreListed])
  const stored = SharedSettings.layoutIn(settings!)
  const isOlder = stored < knownLayout
  const below = (prefix: string, limit = 0) =>
    isOlder ? Effect.map(client.page({ prefix, limit, revision }), ({ kvs }) => kvs) : Effect.succeed([])
  const [runners, locks, machines, evicted] = yield* Effect.all(
    [below(layout.runners, 1), below(layout.locks, 1), below(layout.machines), below(layout.evicted)],
    { concurrency: "unbounded" }
  )
  const hasRunner = runners.length + locks.length > 0
  const runLocks = isOlder && !hasRunner ? yield* OlderRunLocks.find(store, revision) : []
  const marks = new Map(evicted.map((mark) => [mark.lease, mark]))
  return {
    facts: { ...Machines.parse(machines), layout: stored, hasRunner, evicted: new Set(marks.keys()), runLocks },
    revision,
    settings: settings!,
    layout1Until: Option.match(listed!, { onNone: () => Infinity, onSome: ({ value }) => Number(Client.text(value)) }),
    marks
  }
})

/** Ends without an effect on any process if the store has changed. */
const takeOver = Effect.fnUntraced(
  function*(store: Store, reading: Reading, { toBreak, toClose, toEnd }: Decision.TakeOver<OlderRunLocks.RunLock>) {
    const { client, layout } = store
    const settings = Option.getOrThrow(reading.settings)
    yield* RunIndexRebuild.unlessComplete(store)
    const close = (number: number, closure: Machines.Closure) =>
      Transaction.put(Machines.olderKeyOf(layout, number), closure)
    // A process that has repeated its claim has two numbers on one lease.
    const ends = yield* Effect.forEach(Map.groupBy(toEnd, ({ lease }) => lease), ([lease, own]) =>
      Effect.map(
        renewedMark(store, reading.marks.get(lease)),
        (mark) => [Transaction.revoke(lease), ...own.map(({ number }) => close(number, "retired")), ...mark]
      ))
    const parts: ReadonlyArray<ReadonlyArray<Transaction.Step<unknown>>> = [
      ...toClose.map((number) => [close(number, "closed")]),
      ...toBreak.map((lock) => OlderRunLocks.breakUp(lock)),
      ...ends,
      [Transaction.put(layout.settings, Records.encode(SharedSettings.raised(settings)))]
    ]
    let { revision } = reading
    // The last transaction is a full one, so it ends the leases of up to 255 processes.
    for (const some of Arr.chunksOf(parts.toReversed(), partsMax).toReversed()) {
      const outcome = yield* client.transact({
        if: [
          Transaction.modRevision(layout.settings, "=", settings.modRevision),
          Transaction.every({ prefix: layout.runners }, Transaction.isMissing(layout.runners)),
          Transaction.every({ prefix: layout.locks }, Transaction.isMissing(layout.locks)),
          Transaction.every({ prefix: layout.machines }, Transaction.modRevision(layout.machines, "<", revision + 1))
        ],
        then: stepsOf(some.flat())
      })
      if (!outcome.succeeded) return
      revision = outcome.revision
    }
    yield* Effect.logInfo(
      `this runner has upgraded ${layout.prefix} to layout ${knownLayout}. An older dkv cannot use it again`
    )
  },
  // An older process has ended since the reading.
  Effect.catchIf((error) => error._tag === "ClientError" && error.detail === "LeaseNotFound", () => Effect.void)
)

/** A part has about three operations. */
const partsMax = 256

/** An evicted runner may be alive, and run its singletons until its lease is in doubt. So its mark must outlast the revoked lease. */
const renewedMark = ({ client }: Store, mark: Client.KeyValue | undefined) =>
  mark === undefined ? Effect.succeed([]) : Effect.map(
    client.lease(mark.lease),
    (lease) => Option.toArray(lease).map(({ ttlMillis }) => Transaction.put(mark.key, mark.value, { ttl: ttlMillis }))
  )
