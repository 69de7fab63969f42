/** What happens when the port of a runner closes: because its process has ended, or because of a firewall. */
import { assert } from "@effect/vitest"
import { Effect, Exit, Layer, Logger, Schema, Scope } from "effect"
import { Singleton } from "effect/cluster"
import { Rpc } from "effect/rpc"
import * as Shards from "../src/admin/Shards.ts"
import { Actor } from "../src/index.ts"
import * as Limits from "@dkv/shards/base/Limits"
import type { Transport } from "../src/internal.ts"
import * as Runners from "./Runners.ts"
import { millisOf, test } from "./Virtual.ts"

const Counter = Actor.make("Counter", { state: Schema.Int, initial: 0, calls: [Rpc.make("Add")] })
const counters = Counter.toLayer((self) => ({ Add: () => self.set(self.state + 1) }))
const ids = Array.from({ length: 24 }, (_, at) => String(at))

/** A cluster, and a program with enough singletons for all its runners. */
const rig = Effect.fnUntraced(function*(stopMillis: number = 0) {
  const cluster = yield* Runners.make
  const scope = yield* Effect.scope
  /** The names of the singletons that run, and of those that were started while they ran. */
  const [running, doubled]: [Array<string>, Array<string>] = [[], []]
  const work = (name: string) =>
    Effect.acquireRelease(
      Effect.sync(() => {
        if (running.includes(name)) doubled.push(name)
        running.push(name)
      }),
      () => Effect.delay(Effect.sync(() => running.splice(running.indexOf(name), 1)), stopMillis)
    )
  /** A child fiber ends even later than the scope of its parent. */
  const singleton = (name: string) =>
    Singleton.make(name, Effect.forkChild(Effect.scoped(Effect.andThen(work(name), Effect.never))))
  const program = Layer.mergeAll(counters, ...ids.map(singleton))

  /** Starts a runner whose port can be closed and opened. */
  const runner = Effect.gen(function*() {
    let port = yield* Scope.fork(scope)
    let listen: ReturnType<Transport.Transport["listen"]>
    const transport = (sound: Transport.Transport): Transport.Transport => ({
      ...sound,
      listen: (...given) => Scope.provide(listen = sound.listen(...given), port)
    })
    const started = yield* cluster.process(program, {}, { transport })
    const closePort = Effect.suspend(() => Scope.close(port, Exit.void))
    return {
      ...started,
      closePort,
      openPort: Effect.flatMap(Scope.fork(scope), (next) => Scope.provide(listen, port = next)),
      kill: Effect.andThen(started.setCut(true), closePort)
    }
  })
  return { ...cluster, runner, running, doubled }
})

/** Two runners that share the shards. The faults are those of the first. */
const pair = Effect.fnUntraced(function*(stopMillis?: number) {
  const cluster = yield* rig(stopMillis)
  const [first, second] = [yield* cluster.runner, yield* cluster.runner]
  const shared = Effect.andThen(Runners.until(cluster.owners, ({ size }) => size === 2), Effect.sleep(2000))
  yield* shared
  return {
    ...cluster,
    first,
    second,
    shared,
    lease: Effect.map(first.actors.session.tenure, ({ lease }) => lease),
    addAll: second.run(Effect.forEach(ids, (id) => Counter.call(id).Add(), { concurrency: "unbounded" })),
    counts: second.run(Effect.forEach(ids, Counter.state))
  }
})

test(
  "the actors of a runner that has ended answer long before its lease ends",
  Effect.fnUntraced(function*() {
    const { addAll, counts, first } = yield* pair()
    yield* addAll
    yield* first.kill
    assert.isBelow(yield* millisOf(addAll), Limits.leaseMillis / 4)
    assert.deepStrictEqual(yield* counts, ids.map(() => 2))
  })
)

test(
  "the singletons of an evicted runner that is cut off move only when its lease has ended",
  Effect.fnUntraced(function*() {
    const { doubled, first, keys, running } = yield* pair()
    yield* first.kill
    yield* Runners.until(keys("evicted/"), (all) => all.length === 1)
    yield* Effect.sleep(Limits.leaseMillis + 1500)
    assert.isEmpty(doubled)
    assert.sameMembers(running, ids)
  })
)

test(
  "a runner behind a firewall is evicted only once, and gets its shards again with a new lease",
  Effect.fnUntraced(function*() {
    const { doubled, first, keys, lease, running, shared } = yield* pair()
    const before = yield* lease
    yield* first.closePort
    const after = yield* Runners.until(lease, (now) => now !== before)
    yield* shared
    yield* Effect.sleep(2 * Limits.leaseMillis)
    assert.strictEqual(yield* lease, after)
    assert.isEmpty([...doubled, ...yield* keys("evicted/")])
    assert.sameMembers(running, ids)
  })
)

test(
  "a connection that breaks while the port stays open evicts no runner",
  Effect.fnUntraced(function*() {
    const { first, lease } = yield* pair()
    const before = yield* lease
    yield* Effect.andThen(first.closePort, first.openPort)
    yield* Effect.sleep(Limits.leaseMillis)
    assert.strictEqual(yield* lease, before)
  })
)

test(
  "a runner that stops in order closes its port only when it has no shards and is not listed",
  Effect.fnUntraced(function*() {
    const { keys, owners, process } = yield* Runners.make
    let left: ReadonlyArray<ReadonlyArray<string>> | undefined
    const look = Effect.map(Effect.orDie(Effect.all([keys("runner/"), keys("lock/")])), (found) => left = found)
    const transport = (sound: Transport.Transport): Transport.Transport => ({
      ...sound,
      listen: (...given) => Effect.andThen(sound.listen(...given), Effect.addFinalizer(() => look))
    })
    const { stop } = yield* process(counters, {}, { transport })
    yield* Effect.andThen(owners, stop)
    assert.deepStrictEqual(left, [[], []])
  })
)

test(
  "a runner with a new lease does not start the singletons of its old locks again",
  Effect.fnUntraced(function*() {
    const { client, first, lease, running } = yield* pair()
    const before = yield* lease
    yield* client.revokeLease(before)
    yield* first.actors.session.end(before, "it has ended")
    yield* Runners.until(lease, (now) => now !== before)
    for (let millis = 0; millis < 2 * Limits.lockCheckMillis; millis += 10) {
      assert.sameMembers(running, [...new Set(running)])
      yield* Effect.sleep(10)
    }
  })
)

test(
  "the singletons of a live runner that is evicted move only when they have stopped",
  Effect.fnUntraced(function*() {
    const { doubled, first, lease, running, shared } = yield* pair(500)
    const before = yield* lease
    yield* first.closePort
    yield* Runners.until(lease, (now) => now !== before)
    yield* Effect.all([first.openPort, shared, Effect.sleep(Limits.leaseMillis)])
    assert.isEmpty(doubled)
    assert.sameMembers(running, ids)
  }, Runners.withDelay(20))
)

test(
  "a singleton does not wait for a runner that was evicted after its shard was taken",
  Effect.fnUntraced(function*() {
    const { client, owners, runner, running } = yield* rig()
    yield* client.put("actors/evicted/1", "")
    const lines: Array<string> = []
    const logger = Logger.make(({ message }) => void lines.push(String(message)))
    yield* Effect.andThen(Effect.provideService(runner, Logger.CurrentLoggers, new Set([logger])), owners)
    yield* Effect.andThen(client.put("actors/evicted/2", ""), Effect.sleep(1000))
    assert.isEmpty(running)
    assert.lengthOf(lines.filter((line) => line.startsWith(`the singleton ${ids[0]} starts when`)), 1)
    yield* Effect.andThen(client.delete("actors/evicted/1"), Effect.sleep(1000))
    assert.sameMembers(running, ids)
  })
)

test(
  "a watcher with an old list does not evict a runner that has left",
  Effect.fnUntraced(function*() {
    const { client, first, keys, second } = yield* pair()
    yield* Effect.andThen(first.setCut(true), second.deafen)
    yield* client.delete(`actors/runner/${first.address}`)
    yield* Effect.andThen(first.closePort, Effect.sleep(Limits.leaseMillis / 4))
    assert.isEmpty(yield* keys("evicted/"))
  })
)

test(
  "two neighbours that end together are both evicted, also at the end of the list",
  Effect.fnUntraced(function*() {
    const { keys, runner } = yield* rig()
    const runners = yield* Effect.replicateEffect(runner, 5)
    yield* Effect.andThen(Runners.until(keys("runner/"), (all) => all.length === 5), Effect.sleep(2000))
    yield* Effect.all([runners[4]!.kill, runners[0]!.kill, Effect.sleep(Limits.leaseMillis / 4)])
    assert.deepStrictEqual(yield* keys("runner/"), runners.slice(1, 4).map(({ address }) => address))
  })
)

test(
  "runners that cannot reach each other are neither ready nor listed as healthy, until they can",
  Effect.fnUntraced(function*() {
    const { first, second } = yield* pair()
    const are = (isWell: boolean) =>
      Runners.until(
        Shards.runners(first.actors.store),
        (listed) =>
          listed.length === 2 && listed.every(({ isHealthy }) => isHealthy === isWell) &&
          [first, second].every(({ actors }) => actors.isReady() === isWell)
      )
    yield* are(true)
    yield* Effect.all([first.closePort, second.closePort])
    yield* are(false)
    yield* Effect.all([first.openPort, second.openPort])
    yield* are(true)
    yield* first.setCut(true)
    yield* Effect.sleep(2 * Limits.leaseMillis)
    assert.deepStrictEqual([first.actors.isReady(), second.actors.isReady()], [false, true])
  })
)
