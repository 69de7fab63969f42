/** The thirteen cases of libkv's `testutils`. Unlike there, each returned error is checked. */
import type { StoreError } from "@dkv/client"
import { assert, describe, it } from "@effect/vitest"
import { Deferred, Effect, Fiber, Option } from "effect"
import type { Scope } from "effect"
import { keysOf, outcomeOf, reading, type Service, three, valueOf, virtual } from "@dkv/fixtures/Stores"

/** `other` has another connection than `store`, and `key` is unused. */
type Case = (store: Service, key: string, other: Service) => Effect.fn.Return<void, StoreError, Scope.Scope>

const cases: Record<string, Case> = {
  *PutGetDeleteExists(store, key) {
    for (const each of [key, `${key}/`, `${key}/bar/`, `${key}/bar/foobar`]) {
      assert.strictEqual(yield* outcomeOf(store.get(each)), "KeyNotFound")
      yield* store.put(each, "bar")
      const pair = yield* store.get(each)
      assert.strictEqual(valueOf(pair), "bar")
      assert.isAbove(pair.lastIndex, 0)
      assert.isTrue(yield* store.exists(each))
      yield* store.delete(each)
      assert.strictEqual(yield* outcomeOf(store.get(each)), "KeyNotFound")
      assert.strictEqual(yield* outcomeOf(store.delete(each)), "KeyNotFound")
      assert.isFalse(yield* store.exists(each))
    }
  },
  *List(store, key) {
    for (const name of ["second", "first"]) yield* store.put(`${key}/${name}`, name)
    for (const each of [key, `${key}/`]) {
      assert.deepStrictEqual((yield* store.list(each)).map(valueOf), ["first", "second"])
    }
    assert.strictEqual(yield* outcomeOf(store.list("missing")), "KeyNotFound")
  },
  *DeleteTree(store, key) {
    const keys = [`${key}/first`, `${key}/second`]
    for (const each of keys) yield* store.put(each, "")
    yield* store.deleteTree(key)
    for (const each of keys) assert.strictEqual(yield* outcomeOf(store.get(each)), "KeyNotFound")
    assert.strictEqual(yield* outcomeOf(store.deleteTree(key)), "KeyNotFound")
  },
  *AtomicPut(store, key) {
    yield* store.put(key, "world")
    const pair = yield* store.get(key)
    assert.strictEqual(yield* outcomeOf(store.atomicPut(key, "x")), "KeyExists")
    assert.deepStrictEqual(yield* store.atomicPut(key, "WORLD", pair), yield* store.get(key))
    assert.strictEqual(yield* outcomeOf(store.atomicPut(key, "x", pair)), "KeyModified")
  },
  *AtomicPutCreate(store, key) {
    const pair = yield* store.atomicPut(`${key}/create`, "one")
    assert.strictEqual(yield* outcomeOf(store.atomicPut(pair.key, "x")), "KeyExists")
    assert.strictEqual(valueOf(yield* store.get(pair.key)), "one")
    yield* store.atomicPut(pair.key, "two", pair)
  },
  *AtomicPutWithSlashSuffixKey(store, key) {
    yield* store.atomicPut(`${key}/key/`, "")
    assert.isTrue(yield* store.exists(`${key}/key/`))
  },
  *AtomicDelete(store, key) {
    yield* store.put(key, "world")
    const pair = yield* store.get(key)
    assert.strictEqual(yield* outcomeOf(store.atomicDelete(key, undefined)), "PreviousNotSpecified")
    assert.strictEqual(yield* outcomeOf(store.atomicDelete(key, { lastIndex: 6744 })), "KeyModified")
    yield* store.atomicDelete(key, pair)
    assert.strictEqual(yield* outcomeOf(store.atomicDelete(key, pair)), "KeyNotFound")
  },
  *Watch(store, key, other) {
    yield* store.put(key, "0")
    const { next } = yield* reading(store.watch(key))
    for (let count = 0; count < 4; count++) {
      const pair = Option.getOrThrow(yield* next)
      assert.deepStrictEqual([pair.key, valueOf(pair)], [key, `${count}`])
      yield* other.put(key, `${count + 1}`)
    }
  },
  *WatchTree(store, key, other) {
    for (const name of "abc") yield* store.put(`${key}/${name}`, "")
    const { next } = yield* reading(store.watchTree(key))
    assert.lengthOf(yield* next, 3)
    yield* other.delete(`${key}/c`)
    assert.strictEqual(keysOf(yield* next), `${key}/a ${key}/b`)
  },
  *Lock(store, key) {
    const locker = yield* store.newLock(key, { value: "bar", ttl: "2 seconds" })
    for (let round = 0; round < 2; round++) {
      yield* locker.lock()
      assert.strictEqual(valueOf(yield* store.get(key)), "bar")
      yield* locker.unlock
      assert.isFalse(yield* store.exists(key))
    }
  },
  *LockTTL(store, key, other) {
    const stop = yield* Deferred.make<void>()
    const first = yield* other.newLock(key, { value: "first", ttl: "2 seconds", renewUntil: Deferred.await(stop) })
    const lost = yield* Effect.forkChild((yield* first.lock()).lost)
    const second = yield* store.newLock(key, { value: "second", ttl: "3 seconds" })
    assert.strictEqual(yield* outcomeOf(second.lock(Effect.sleep("4 seconds"))), "CannotLock")
    assert.isUndefined(lost.pollUnsafe())
    yield* Deferred.succeed(stop, undefined)
    yield* second.lock(Effect.sleep("3 seconds"))
    assert.isDefined(lost.pollUnsafe())
    assert.strictEqual(yield* outcomeOf(first.unlock), "CannotLock")
    assert.strictEqual(valueOf(yield* store.get(key)), "second")
    yield* second.unlock
  },
  *LockWait(store, key, other) {
    const first = yield* other.newLock(key)
    const second = yield* store.newLock(key)
    const { token } = yield* first.lock()
    const waiting = yield* Effect.forkChild(second.lock())
    yield* Effect.sleep("1 second")
    assert.isUndefined(waiting.pollUnsafe())
    yield* first.unlock
    assert.isAbove((yield* Fiber.join(waiting)).token, token)
    yield* second.unlock
  },
  *PutTTL(store, key, other) {
    yield* other.put(key, "foo", { ttl: "2 seconds" })
    assert.strictEqual(valueOf(yield* store.get(key)), "foo")
    yield* Effect.sleep("3 seconds")
    assert.strictEqual(yield* outcomeOf(store.get(key)), "KeyNotFound")
  }
}

describe("a Store", () => {
  for (const [name, run] of Object.entries(cases)) {
    it.effect(`passes ${name} on each member and remotely, before and after the leader is killed`, () =>
      Effect.gen(function*() {
        const { kill, leader, members, remote, restart } = yield* three()
        const round = (title: string, without?: number) => {
          const stores = [...members.filter((_, at) => at !== without).map(({ store }) => store), remote]
          return Effect.forEach(
            stores,
            (store, at) => Effect.scoped(Effect.gen(() => run(store, `${title}${at}`, stores.at(at - 1)!))),
            { concurrency: 4 }
          )
        }
        yield* round("before")
        const killed = yield* leader
        yield* kill(killed)
        yield* leader
        yield* round("without", killed)
        yield* restart(killed)
        yield* round("after")
      }).pipe(virtual))
  }
})
