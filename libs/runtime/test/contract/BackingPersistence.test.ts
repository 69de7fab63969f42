/** The contract of Effect's `BackingPersistence`. */
import { assert, describe, it } from "@effect/vitest"
import { Array as Arr, Duration, Effect, Layer } from "effect"
import type { Scope } from "effect"
import { Persistence } from "effect/persistence"
import { DkvPersistence } from "../../src/persistence.ts"
import { member, sqlite, virtually, withWallClock, type World } from "./Backends.ts"

const backends: Record<string, Layer.Layer<Persistence.BackingPersistence, unknown, World>> = {
  dkv: Layer.provide(DkvPersistence.layerBacking({ prefix: "cache/" }), member),
  SQLite: Layer.provide(Persistence.layerBackingSql, sqlite)
}

const open = (storeId: string) => Persistence.BackingPersistence.use(({ make }) => make(storeId))

describe.each(Object.entries(backends))("BackingPersistence on %s", (_, layer) => {
  const test = (
    name: string,
    body: (
      store: Persistence.BackingPersistenceStore,
      advance: (millis: number) => void
    ) => Effect.Effect<void, unknown, Persistence.BackingPersistence | Scope.Scope>
  ) =>
    it.effect(name, () =>
      virtually(
        withWallClock((advance) => Effect.provide(Effect.flatMap(open("s"), (store) => body(store, advance)), layer))
      ))

  test(
    "a value is set, replaced and removed",
    Effect.fnUntraced(function*(store) {
      assert.isUndefined(yield* store.get("k"))
      for (const value of [{ text: "ü\u0000", list: [1, null] }, [1, 2]]) {
        yield* store.set("k", value, undefined)
        assert.deepStrictEqual(yield* store.get("k"), value)
      }
      yield* store.remove("k")
      yield* store.remove("k")
      assert.isUndefined(yield* store.get("k"))
    })
  )

  test(
    "an entry ends at its exact time, and a later set replaces that time",
    Effect.fnUntraced(function*(store, advance) {
      yield* store.setMany([["short", {}, Duration.millis(30_250)], ["renewed", {}, Duration.seconds(30)]])
      yield* store.set("renewed", { again: true }, undefined)
      yield* store.set("ages", {}, Duration.weeks(100_000))
      advance(30_249)
      assert.deepStrictEqual(yield* store.get("short"), {})
      advance(1)
      assert.isUndefined(yield* store.get("short"))
      assert.deepStrictEqual(yield* store.getMany(["short", "renewed", "ages"]), [undefined, { again: true }, {}])
    })
  )

  test(
    "many entries are read in the order of their keys, and the last of a repeated key counts",
    Effect.fnUntraced(function*(store) {
      const numbers = Arr.range(0, 1100)
      yield* store.setMany([
        ["7", { old: true }, undefined],
        ...numbers.map((n) => [`${n}`, { n }, undefined] as const)
      ])
      const values = yield* store.getMany(["none", "7", ...numbers.toReversed().map(String)])
      assert.deepStrictEqual(values, [undefined, { n: 7 }, ...numbers.toReversed().map((n) => ({ n }))])
    })
  )

  test(
    "any text is a key",
    Effect.fnUntraced(function*(store) {
      const keys = ["", "/", "%2F", "a/b", "A/b", "'", "x".repeat(10_000), "x".repeat(10_001)] as const
      yield* store.setMany(Arr.map(keys, (key, at) => [key, { at }, undefined] as const))
      assert.deepStrictEqual(yield* store.getMany([...keys]), Arr.map(keys, (_, at) => ({ at })))
    })
  )

  test(
    "stores of one id share their entries, and clear leaves all others alone",
    Effect.fnUntraced(function*(store) {
      const others = [yield* open("s/t"), yield* open("s2")]
      yield* store.set("t/k", { own: true }, undefined)
      for (const other of others) yield* other.set("k", {}, undefined)
      assert.deepStrictEqual(yield* (yield* open("s")).get("t/k"), { own: true })
      yield* store.clear
      assert.isUndefined(yield* store.get("t/k"))
      for (const other of others) assert.deepStrictEqual(yield* other.get("k"), {})
    })
  )

  test(
    "a value that is not JSON is refused",
    Effect.fnUntraced(function*(store) {
      assert.strictEqual((yield* Effect.flip(store.set("k", { big: 1n }, undefined)))._tag, "PersistenceError")
      assert.isUndefined(yield* store.get("k"))
    })
  )
})
