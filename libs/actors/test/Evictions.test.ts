/** What happens when the port of a runner closes: because its process has ended, or because of a firewall. */
import { assert } from "@effect/vitest"
import { Effect, Exit, Layer, Schema, Scope } from "effect"
import { Singleton } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Actor, Limits } from "../src/index.ts"
import type { Transport } from "../src/internal.ts"
import * as Runners from "./Runners.ts"
import { millisOf, test } from "./Virtual.ts"

const Counter = Actor.make("Counter", { state: Schema.Int, initial: 0, calls: [Rpc.make("Add")] })
const counters = Counter.toLayer((self) => ({ Add: () => self.set(self.state + 1) }))
const ids = Array.from({ length: 24 }, (_, at) => String(at))

/** Two runners with enough singletons for both. The port of the first can be closed and opened. */
const pair = Effect.gen(function*() {
  const cluster = yield* Runners.make
  const scope = yield* Effect.scope
  /** The names of the singletons that run, and of those that were started while they ran. */
  const [running, doubled]: [Array<string>, Array<string>] = [[], []]
  const singleton = (name: string) =>
    Singleton.make(
      name,
      Effect.acquireRelease(
        Effect.sync(() => {
          if (running.includes(name)) doubled.push(name)
          running.push(name)
        }),
        () => Effect.sync(() => running.splice(running.indexOf(name), 1))
      )
    )
  const program = Layer.mergeAll(counters, ...ids.map(singleton))
  let port = yield* Scope.fork(scope)
  let listen: ReturnType<Transport.Transport["listen"]>
  const transport = (sound: Transport.Transport): Transport.Transport => ({
    ...sound,
    listen: (...given) => Scope.provide(listen = sound.listen(...given), port)
  })
  const first = yield* cluster.process(program, {}, { transport })
  const second = yield* cluster.process(program)
  const shared = Effect.andThen(Runners.until(cluster.owners, ({ size }) => size === 2), Effect.sleep(2000))
  yield* shared
  return {
    ...cluster,
    first,
    second,
    shared,
    running,
    doubled,
    lease: Effect.map(first.actors.session.tenure, ({ lease }) => lease),
    closePort: Effect.suspend(() => Scope.close(port, Exit.void)),
    openPort: Effect.flatMap(Scope.fork(scope), (next) => Scope.provide(listen, port = next)),
    addAll: second.run(Effect.forEach(ids, (id) => Counter.call(id).Add(), { concurrency: "unbounded" })),
    counts: second.run(Effect.forEach(ids, Counter.state))
  }
})

test(
  "the actors of a runner that has ended answer long before its lease ends",
  Effect.fnUntraced(function*() {
    const { addAll, closePort, counts, first } = yield* pair
    yield* addAll
    yield* Effect.andThen(first.setCut(true), closePort)
    assert.isBelow(yield* millisOf(addAll), Limits.leaseMillis / 4)
    assert.deepStrictEqual(yield* counts, ids.map(() => 2))
  })
)

test(
  "the singletons of an evicted runner that is cut off move only when its lease has ended",
  Effect.fnUntraced(function*() {
    const { closePort, doubled, first, keys, running } = yield* pair
    yield* Effect.andThen(first.setCut(true), closePort)
    yield* Runners.until(keys("evicted/"), (all) => all.length === 1)
    yield* Effect.sleep(Limits.leaseMillis + 1500)
    assert.isEmpty(doubled)
    assert.sameMembers(running, ids)
  })
)

test(
  "a runner behind a firewall is evicted only once, and gets its shards again with a new lease",
  Effect.fnUntraced(function*() {
    const { closePort, doubled, keys, lease, running, shared } = yield* pair
    const before = yield* lease
    yield* closePort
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
    const { closePort, lease, openPort } = yield* pair
    const before = yield* lease
    yield* Effect.andThen(closePort, openPort)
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
    const { client, first, lease, running } = yield* pair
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
