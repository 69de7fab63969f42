/**
 * Measures locks that nobody else wants, for dkv and etcd in turns, and how long the next in line waits when the holder of
 * a lock and the leader die at the same time.
 */
import { Client, Lease, Lock, Transaction } from "@dkv/client"
import { Clock, Context, Effect, Fiber, Layer } from "effect"
import { performance } from "node:perf_hooks"
import { toBenchError } from "../../BenchError.ts"
import { temporaryDirectory } from "../../clusters/Cluster.ts"
import * as DkvCluster from "../../clusters/DkvCluster.ts"
import * as DkvMembers from "../../clusters/DkvMembers.ts"
import * as EtcdCluster from "../../clusters/EtcdCluster.ts"
import { lockCallers, lockDeaths, lockMillis, warmupMillis } from "../../Limits.ts"
import * as EtcdCalls from "../../load/EtcdCalls.ts"
import type { Options } from "../../Options.ts"
import { Progress } from "../../Progress.ts"
import type { Row } from "../../Report.ts"
import * as Statistics from "../../Statistics.ts"
import * as Table from "../../Table.ts"

/** Runs each caller again and again for the warm-up and the measurement. Returns how often per second. */
const perSecond = Effect.fnUntraced(function*<E, R>(
  { seconds, warmupSeconds }: Options,
  once: (caller: number) => Effect.Effect<unknown, E, R>
) {
  const clock = yield* Clock.Clock
  const begin = clock.currentTimeMillisUnsafe() + warmupMillis.put + 1000 * warmupSeconds
  const end = begin + 1000 * seconds
  let count = 0
  yield* Effect.forEach(
    Array.from({ length: lockCallers }, (_, caller) => caller),
    (caller) =>
      Effect.whileLoop({
        while: () => clock.currentTimeMillisUnsafe() < end,
        body: () => once(caller),
        step: () => {
          if (clock.currentTimeMillisUnsafe() >= begin) count++
        }
      }),
    { concurrency: "unbounded", discard: true }
  )
  return count / seconds
})

const dkv = Effect.fnUntraced(function*(options: Options) {
  const { endpoints } = yield* DkvCluster.start(yield* temporaryDirectory(options.dataDirectory, "locks"))
  return yield* Effect.gen(function*() {
    const leases = yield* Effect.forEach(Array.from({ length: lockCallers }), () => Lease.make({ ttl: "1 minute" }))
    return yield* perSecond(options, (caller) => Effect.scoped(Lock.make(`lock${caller}`, { lease: leases[caller] })))
  }).pipe(Effect.provide(Client.layer({ endpoints })))
}, Effect.scoped)

const etcd = Effect.fnUntraced(function*(options: Options) {
  yield* EtcdCluster.version
  const { endpoints } = yield* EtcdCluster.start(yield* temporaryDirectory(options.dataDirectory, "locks"))
  const { field, number } = EtcdCalls
  const connections = yield* Effect.forEach(endpoints, EtcdCalls.connect)
  const connectionOf = (caller: number) => connections[caller % connections.length]!
  for (let caller = 0; caller < lockCallers; caller++) {
    const grant = Buffer.concat([number(1, 60), number(2, caller + 1)])
    yield* connectionOf(caller).call("/etcdserverpb.Lease/LeaseGrant", grant)
  }
  return yield* perSecond(options, (caller) => {
    const { call } = connectionOf(caller)
    const request = Buffer.concat([field(1, Buffer.from(`lock${caller}`)), number(2, caller + 1)])
    // The key of the lock is field 2 of the answer.
    return Effect.flatMap(call("/v3lockpb.Lock/Lock", request), (answer) => {
      const [, key] = EtcdCalls.fieldsOf(answer).find(([position]) => position === 2)!
      return call("/v3lockpb.Lock/Unlock", field(1, key))
    })
  })
}, Effect.scoped)

/**
 * The milliseconds from the death of holder and leader until the next in line has the lock, less the time of the lease. The
 * holder has just renewed its lease, and never does so again.
 */
const deaths = Effect.fnUntraced(function*({ dataDirectory }: Options) {
  const progress = yield* Progress
  const { members, seats, startOne, stopOne } = yield* DkvMembers.start(
    yield* temporaryDirectory(dataDirectory, "locks")
  )
  const endpoints = seats.map((seat) => seat.endpoint)
  const millis: Array<number> = []
  for (let round = 0; round < lockDeaths; round++) {
    const leader = yield* DkvCluster.awaitLeader(seats)
    const waited = yield* Effect.gen(function*() {
      const client = Context.get(yield* Layer.build(Client.layer({ endpoints })), Client.Client)
      const { id } = yield* client.grantLease(lockMillis)
      yield* client.transact({ then: { put: Transaction.put(`lock/${id.toString(16)}`, "", { lease: id }) } })
      const next = yield* Effect.forkChild(
        Effect.scoped(Lock.make("lock")).pipe(Effect.provideService(Client.Client, client))
      )
      while ((yield* client.count({ prefix: "lock/" })) < 2) yield* Effect.sleep("10 millis")
      yield* Effect.sleep("200 millis")
      yield* client.renewLease(id)
      const begun = performance.now()
      process.kill(members[leader]!.pid, "SIGKILL")
      yield* Fiber.join(next)
      return performance.now() - begun - lockMillis
    }).pipe(Effect.scoped)
    millis.push(waited)
    yield* progress.say(`death ${round + 1}: the next in line had the lock ${Table.figure(waited)} ms after the lease`)
    yield* stopOne(leader)
    yield* startOne(leader)
  }
  return millis
}, Effect.scoped)

export const run = Effect.fnUntraced(
  function*(options: Options) {
    const progress = yield* Progress
    const ours: Array<number> = []
    const theirs: Array<number> = []
    for (let round = 0; round < options.rounds; round++) {
      const measures = [["dkv", dkv(options), ours], ["etcd", etcd(options), theirs]] as const
      for (const [name, measure, results] of round % 2 === 0 ? measures : measures.toReversed()) {
        const locks = yield* measure
        results.push(locks)
        yield* progress.say(`round ${round + 1}: ${name} gives and takes back ${Table.figure(locks)} locks/s`)
      }
    }
    return {
      _tag: "Series",
      row: "locks",
      series: [
        {
          name: `lock and unlock, ${lockCallers} callers without rivals`,
          unit: "1/s",
          figure: Statistics.spread(ours)
        },
        { name: "the same with etcd's v3lock", unit: "1/s", figure: Statistics.spread(theirs) },
        { name: "the first over the second", unit: "times", figure: Statistics.ratios(ours, theirs) },
        {
          name: "holder and leader die: until the next has the lock, beyond the time of the lease",
          unit: "ms",
          figure: Statistics.spread(yield* deaths(options))
        }
      ]
    } satisfies Row
  },
  Effect.mapError(toBenchError)
)
