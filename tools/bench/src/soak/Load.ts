/** The mixed load of a long run, at a fixed rate, with the checks of what it reads. */
import { Client, Lease, Lock, Transaction } from "@dkv/client"
import type { ClientError, Watch } from "@dkv/client"
import { Effect, Fiber, Option, Random, Schedule, Stream } from "effect"
import type { Scope } from "effect"
import { randomBytes } from "node:crypto"
import { BenchError } from "../BenchError.ts"
import { soakCallMillis, soakFillCallers, soakTickMillis, soakValueBytes } from "../Limits.ts"
import * as Filling from "../rows/size/Filling.ts"
import * as Https from "./Https.ts"
import { Watched, Writes } from "./Ledger.ts"
import type { SecureCluster } from "./SecureCluster.ts"

export interface Options {
  readonly keys: number
  /** Puts per second. There are as many reads. */
  readonly rate: number
  readonly compactionMillis: number
}

/** How one kind of work went. A fault can make a call fail, and that breaks no promise. Mutable. */
export interface Tally {
  done: number
  failed: number
  lastError: string
}

type Failure = BenchError | ClientError | Watch.Compacted

type Work = Effect.Effect<unknown, { readonly message: string }, Client.Client>

const prefix = "key/"

const newValue = (): string => randomBytes(soakValueBytes / 2).toString("hex")

export interface Load {
  /** Puts each key once, so that the data does not grow during the run. */
  readonly fill: Effect.Effect<void>
  /** Never ends, and fails when a promise is broken. */
  readonly run: Effect.Effect<never, Failure>
  /** Compares all keys at all members with what was acknowledged and watched. Interrupt `run` before. */
  readonly check: Effect.Effect<void, Failure>
  readonly tallies: ReadonlyMap<string, Tally>
  readonly watches: ReadonlyArray<Watched>
}

export const make = Effect.fnUntraced(
  function*(
    cluster: SecureCluster,
    { compactionMillis, keys, rate }: Options
  ): Effect.fn.Return<Load, ClientError, Scope.Scope> {
    const writes = new Writes()
    const tallies = new Map<string, Tally>()
    const clients = yield* Effect.forEach(cluster.seats, (_, at) => cluster.connect(at))
    const watches = clients.map(() => new Watched())
    const { revision: firstRevision } = yield* cluster.root.page({ prefix })
    const watching = yield* Effect.forkScoped(
      Effect.raceAllFirst(clients.map((client, at) => watch(client, watches[at]!, firstRevision)))
    )
    const anyKey = Effect.map(Random.nextIntBetween(0, keys - 1), Filling.keyOf)

    const counted = (name: string) => {
      const tally = tallies.get(name) ?? { done: 0, failed: 0, lastError: "" }
      tallies.set(name, tally)
      return <A, R>(work: Effect.Effect<A, { readonly message: string }, R>) =>
        Effect.match(work, {
          onSuccess: (result) => {
            tally.done++
            return Option.some(result)
          },
          onFailure: ({ message }) => {
            tally.failed++
            tally.lastError = message
            return Option.none<A>()
          }
        })
    }
    const repeated = (name: string, millis: number, work: Work) =>
      Effect.repeat(counted(name)(work), Schedule.fixed(millis))

    const put = Effect.fnUntraced(function*(client: Client.Client["Service"], key: string) {
      const value = newValue()
      writes.send(key)
      writes.acknowledge(key, value, (yield* client.put(key, value)).revision)
    }, counted("puts"))

    const fill = Effect.forEach(
      Array.from({ length: keys }, (_, number) => number),
      (number) => put(clients[number % clients.length]!, Filling.keyOf(number)),
      { concurrency: soakFillCallers, discard: true }
    )

    const countRead = counted("reads")
    const read = Effect.fnUntraced(function*(client: Client.Client["Service"]) {
      const key = yield* anyKey
      const promised = writes.of(key)
      const found = yield* countRead(client.get(key))
      if (Option.isSome(found)) yield* must(writes.check(key, promised, Option.getOrUndefined(found.value)))
    })

    /** Each client makes its share of the calls of a tick together. */
    const atRate = <E>(call: Effect.Effect<unknown, E>) => {
      let due = 0
      const tick = Effect.suspend(() => {
        due += rate * soakTickMillis / 1000 / clients.length
        const count = Math.floor(due)
        due -= count
        return Effect.replicateEffect(call, count, { concurrency: "unbounded", discard: true })
      })
      return Effect.repeat(tick, Schedule.fixed(soakTickMillis))
    }

    let kept = firstRevision
    /** Keeps the history of the last interval, and what a watch still needs. */
    const compact = Effect.gen(function*() {
      const revision = kept
      kept = Math.max(kept, Math.min(...watches.map(({ revision }) => revision)))
      if (revision > firstRevision && revision < kept) yield* cluster.root.compact(revision)
    })

    let largePuts = 0
    const ofClient = (client: Client.Client["Service"], at: number) =>
      Effect.all([
        atRate(Effect.flatMap(anyKey, (key) => put(client, key))),
        atRate(read(client)),
        repeated("lists", 2000, Effect.flatMap(anyKey, (key) => client.page({ prefix: key.slice(0, -2) }))),
        repeated("leases", 2000, useLease(client, `service/${at}`)),
        repeated(
          "keys that expire",
          1000,
          Effect.suspend(() => client.put(`ttl/${newValue().slice(0, 16)}`, "", { ttl: 2000 }))
        ),
        repeated("large values", 500, Effect.suspend(() => putLarge(client, largePuts++))),
        repeated("locks", 1000, useLock(client)),
        repeated("REST connections", 2000, useRest(cluster, at)),
        repeated("native connections", 5000, visit(cluster, at))
      ], { concurrency: "unbounded" }).pipe(Effect.provideService(Client.Client, client))

    const run = Effect.all([
      Fiber.join(watching),
      Effect.repeat(counted("compactions")(compact), Schedule.fixed(compactionMillis)),
      ...clients.map(ofClient)
    ], { concurrency: "unbounded" }).pipe(Effect.andThen(Effect.never))

    const check = Effect.forEach(clients, (client, at) => compare(client, writes, watches[at]!), { discard: true })
      .pipe(
        Effect.raceFirst(Fiber.join(watching))
      )
    return { fill, run, check, tallies, watches }
  }
)

const must = (problem: string | undefined): Effect.Effect<void, BenchError> =>
  problem === undefined ? Effect.void : Effect.fail(new BenchError({ message: problem }))

const watch = (client: Client.Client["Service"], watched: Watched, afterRevision: number) =>
  Stream.runForEach(client.watch({ prefix, afterRevision }), ({ changes }) =>
    Effect.forEach(changes, (change) => {
      const key = Client.text(change.key)
      return must(change._tag === "Put" ? watched.add(key, change) : `a watch delivered a delete of ${key}`)
    }, { discard: true })).pipe(Effect.andThen(new BenchError({ message: "a watch has ended" })))

const compare = Effect.fnUntraced(function*(client: Client.Client["Service"], writes: Writes, watched: Watched) {
  const all = yield* Stream.runCollect(client.stream({ prefix }))
  const found = new Map(all.map((each) => [Client.text(each.key), each]))
  for (const key of writes.keys()) yield* must(writes.check(key, writes.of(key), found.get(key)))
  const newest = all.reduce((most, { modRevision }) => Math.max(most, modRevision), 0)
  // A watch that is still behind after this time fails the check below.
  yield* Effect.timeoutOption(
    Effect.repeat(Effect.sleep(soakTickMillis), { until: () => watched.revision >= newest }),
    soakCallMillis
  )
  for (const [key, each] of found) yield* must(watched.check(key, each))
})

const largeBytes = [2000, 5000, 30_000, 200_000]

/** Most large values are replaced soon. Now and then one stays, in the same file of the state. */
const putLarge = (client: Client.Client["Service"], number: number): Work =>
  client.put(
    number % 101 === 0 ? `lasting/${number}` : `changing/${number % 40}`,
    randomBytes(largeBytes[number % largeBytes.length]!)
  )

/** Keeps a key for long enough to renew its lease. */
const useLease = (client: Client.Client["Service"], key: string): Work =>
  Effect.scoped(Effect.gen(function*() {
    const lease = yield* Lease.make({ ttl: "4 seconds" })
    yield* client.put(key, "here", { lease: lease.id })
    yield* lease.whileHeld(Effect.sleep("1500 millis"))
  }))

/** All clients want the same lock. */
const useLock = (client: Client.Client["Service"]): Work =>
  Lock.withLock("lock", ({ isHeld }) => client.transact({ if: [isHeld], then: { put: Transaction.put("held", "") } }))

/** A put, a read, and a watch whose client goes away. */
const useRest = Effect.fnUntraced(function*({ auth, ca, seats }: SecureCluster, at: number) {
  const to = { auth, ca, endpoint: seats[at]!.endpoint }
  yield* Https.send({ ...to, path: `/v1/kv/rest/${at}?raw`, body: newValue() })
  yield* Https.send({ ...to, path: `/v1/kv/rest/${at}` })
  yield* Effect.timeoutOption(Https.send({ ...to, path: `/v1/watch?prefix=${prefix}` }), "500 millis")
}, Effect.timeout(soakCallMillis))

/** A program that logs in, writes, watches for a second, and ends. */
const visit = Effect.fnUntraced(function*(cluster: SecureCluster, at: number) {
  const client = yield* cluster.connect(at)
  yield* client.put(`visit/${at}`, newValue())
  yield* Effect.timeoutOption(Stream.runDrain(client.watch({ prefix, withPrevious: true })), "1 second")
}, Effect.scoped)
