/**
 * Brings the schedules of this runner's code into the store, by the rule in `Agreement.ts`. It works when its own schedules change, and
 * when another runner's do. A program that has never had a schedule writes nothing.
 */
import { type Client, type ClientError, Transaction } from "@dkv/client"
import { Signal } from "@dkv/protocol"
import { Clock, Context, Deferred, Effect, FiberHandle, Option, type Scope, Stream } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import { persistently } from "@dkv/shards/base/Retries"
import * as RuntimeClock from "@dkv/shards/base/time/RuntimeClock"
import * as PrefixCache from "@dkv/shards/placement/PrefixCache"
import type { Permit } from "@dkv/shards/placement/Registry"
import { Changes } from "@dkv/shards/storage/Changes"
import type { Address } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import type { Store } from "@dkv/shards/storage/Store"
import * as Agreement from "./Agreement.ts"
import type { Declared } from "./Definition.ts"
import * as Lateness from "./Lateness.ts"
import { OwnSchedules } from "./OwnSchedules.ts"
import * as Progress from "./Progress.ts"
import * as StoredSchedules from "./StoredSchedules.ts"

export interface Parts {
  readonly store: Store
  readonly permit: Permit
  readonly nextId: () => string
  /** The shard groups of this runner. */
  readonly groups: ReadonlyArray<string>
  readonly shardOf: (name: string) => Address["shardId"]
}

export interface Deploys {
  /** Declares schedules until the scope closes, and waits briefly for the store. `isComplete` says that the program has no others. */
  readonly declare: (
    schedules: ReadonlyArray<Declared>,
    isComplete: boolean
  ) => Effect.Effect<void, never, Scope.Scope>
  /** Gives the complete declaration other schedules, for a hot reload. */
  readonly replace: (schedules: ReadonlyArray<Declared>) => void
  /** Whether a runner that is up has this definition. */
  readonly isDeclared: (declared: Declared) => boolean
  /** Whether a runner of its shard group has another definition or none, as during a deploy. */
  readonly isDisputed: (declared: Declared) => boolean
  /** Looks at all schedules again, and wakes those whose times wait. */
  readonly review: () => void
  /** When this runner has started. */
  readonly startedAt: number
}

/** Only a runner has it. */
export const Current: Context.Reference<Deploys | undefined> = Context.Reference<Deploys | undefined>(
  "@dkv/actors/ScheduleDeploys",
  { defaultValue: () => undefined }
)

export const make = Effect.fnUntraced(function*(parts: Parts): Effect.fn.Return<Deploys, never, Scope.Scope> {
  const { permit, store } = parts
  const own = new OwnSchedules()
  const changed = new Signal()
  const cache = yield* PrefixCache.make(store, store.layout.declarations)
  let others: ReadonlyArray<Agreement.Runner> = []
  const decode = (): void => {
    others = Array.from(cache.now().values(), runnerIn)
    changed.raise()
  }
  cache.listen(decode)
  decode()

  // A program with Effect has no moment at which all its layers are built. A layer that closes, as at a stop, removes nothing either.
  const startTimer = yield* FiberHandle.makeRuntime<never, never, void>()
  const awaitLayers = (): void => {
    own.isSettled = false
    const settle = Effect.sync(() => {
      own.isSettled = true
      changed.raise()
    })
    startTimer(Effect.delay(settle, Limits.registerMillis))
  }
  awaitLayers()

  let nextRound = Deferred.makeUnsafe<void>()
  const round = Effect.gen(function*() {
    yield* changed.wait
    const done = nextRound
    nextRound = Deferred.makeUnsafe()
    yield* persistently("store the schedules")(
      Effect.flatMap(permit.tenure, ({ lease }) => apply(parts, own, others, lease))
    )
    yield* Deferred.succeed(done, undefined)
  })
  yield* Effect.forkScoped(Effect.forever(round))

  const declare: Deploys["declare"] = Effect.fnUntraced(function*(schedules, isComplete) {
    const withdraw = own.add(schedules, isComplete)
    yield* Effect.addFinalizer(() =>
      Effect.sync(() => {
        withdraw()
        awaitLayers()
        changed.raise()
      })
    )
    const done = nextRound
    changed.raise()
    if (permit.isWaiting()) return
    yield* RuntimeClock.unskipped(Effect.timeoutOption(Deferred.await(done), Limits.scheduleDeclareMillis))
  })

  return {
    declare,
    replace: (schedules) => {
      own.replace(schedules)
      changed.raise()
    },
    isDeclared: ({ digest, name }) =>
      own.all().get(name)?.digest === digest || others.some(({ digests }) => digests.get(name) === digest),
    isDisputed: ({ definition: { group }, digest, name }) =>
      (parts.groups.includes(group) && own.all().get(name)?.digest !== digest) ||
      others.some(({ digests, groups }) => groups.includes(group) && digests.get(name) !== digest),
    review: () => changed.raise(),
    startedAt: yield* Clock.currentTimeMillis
  }
})

const runnerIn = (stored: Client.KeyValue): Agreement.Runner =>
  Agreement.runnerOf(Records.decode<Agreement.Declaration>(stored))

/**
 * A schedule is always read before the declarations. So the runner that has written it is among them:
 *
 *     An old runner reads that it is alone. A new one starts, and stores its definition. The old one must not undo that.
 */
const apply = Effect.fnUntraced(
  function*(parts: Parts, own: OwnSchedules, others: ReadonlyArray<Agreement.Runner>, lease: number) {
    const { groups, nextId, shardOf, store, store: { client, layout } } = parts
    const all = yield* Stream.runCollect(
      Stream.map(client.stream({ prefix: layout.schedules }), StoredSchedules.decode)
    )
    const declared = own.all()
    if (all.length + declared.size === 0 && others.every(({ digests }) => digests.size === 0)) return
    const schedules = Array.from(declared.values(), ({ digest, name }) => [name, digest] as const)
    const key = layout.declarations + lease
    yield* publish(store, key, lease, { schedules, isComplete: own.isComplete, groups })
    const readRunners = Stream.runCollect(Stream.map(client.stream({ prefix: layout.declarations }), runnerIn))

    const applyOne = Effect.fnUntraced(function*(
      name: string,
      found: StoredSchedules.Found | undefined,
      runners: ReadonlyArray<Agreement.Runner>
    ): Effect.fn.Return<void, ClientError> {
      const now = Math.floor(yield* Clock.currentTimeMillis)
      const given = declared.get(name)
      const verdict = found === undefined
        ? given === undefined ? "keep" : "define"
        : Agreement.verdictOf(found.progress, given !== undefined, runners)
      const changes = new Changes()
      if (verdict === "keep") {
        const isForgotten = given === undefined &&
          now - (found?.progress.removedAt ?? now) > Limits.removedScheduleMillis
        if (isForgotten) yield* client.compareAndDelete(layout.schedule(name), found!.revision)
        if (found === undefined || !needsLook(found.progress, now)) return
        StoredSchedules.wake(layout, changes, found, nextId())
        return yield* Effect.asVoid(client.transact(changes.toTransaction([])))
      }
      const progress = verdict === "define"
        ? Progress.define(found?.progress, given!, now)
        : Progress.remove(found!.progress, now)
      const shardId = found?.shardId ?? shardOf(name)
      StoredSchedules.write(layout, changes, { shardId, progress, revision: found?.revision ?? 0 }, nextId())
      // A runner that has lost its lease changes nothing.
      if ((yield* client.transact(changes.toTransaction([Transaction.lease(key, "=", lease)]))).succeeded) {
        if (found !== undefined) {
          yield* Effect.logInfo(`the schedule ${name} is ${verdict === "define" ? "changed" : "removed"}`)
        }
      } else if (Option.isSome(yield* client.get(key))) {
        yield* applyOne(name, yield* StoredSchedules.read(store, name), yield* readRunners)
      }
    })

    const runners = yield* readRunners
    const byName = new Map(all.map((found) => [found.progress.name, found]))
    yield* Effect.forEach(
      new Set([...declared.keys(), ...byName.keys()]),
      (name) => applyOne(name, byName.get(name), runners),
      { concurrency: Limits.readsMax, discard: true }
    )
  }
)

/** A release or a deploy may let its times start. A runner that starts may have a corrected clock. */
const needsLook = (progress: Progress.Progress, now: number): boolean =>
  progress.removedAt === undefined && (Progress.hasWaiting(progress, now) || Lateness.isSilenced(progress, now))

/** It writes only a change, because each write makes all runners look at their schedules. */
const publish = Effect.fnUntraced(
  function*({ client }: Store, key: string, lease: number, declaration: Agreement.Declaration) {
    const text = JSON.stringify(declaration)
    if (!Option.contains(yield* client.getString(key), text)) yield* client.put(key, text, { lease })
  }
)
