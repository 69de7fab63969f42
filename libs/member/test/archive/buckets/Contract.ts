/** The rules that each bucket follows. */
import { assert, it } from "@effect/vitest"
import { Effect, type Scope } from "effect"
import type { Bucket, Range } from "../../../src/archive/Bucket.ts"

export const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text)

/** `make` returns an unused bucket. */
export const check = (make: Effect.Effect<Bucket, never, Scope.Scope>): void => {
  const rule = (name: string, body: (bucket: Bucket) => Effect.Effect<void, unknown>) =>
    it.live(name, () => Effect.flatMap(make, body), 120_000)

  rule("an object is stored whole, and is never replaced", (bucket) =>
    Effect.gen(function*() {
      const large = Buffer.alloc(5 * 2 ** 20 + 2, "abc").subarray(1, -1)
      assert.isUndefined(yield* bucket.get("a/b/c"))
      assert.isTrue(yield* bucket.create("a/b/c", large))
      assert.isFalse(yield* bucket.create("a/b/c", bytesOf("other")))
      assert.isTrue(large.equals((yield* bucket.get("a/b/c"))!))
    }))

  rule("of writers that create one object at once, one succeeds", (bucket) =>
    Effect.gen(function*() {
      const writers = ["a", "b", "c", "d", "e", "f"]
      for (let round = 0; round < 5; round++) {
        const name = `log/${round}/0`
        const create = (writer: string) => bucket.create(name, bytesOf(writer))
        const created = yield* Effect.forEach(writers, create, { concurrency: "unbounded" })
        const stored = new TextDecoder().decode(yield* bucket.get(name))
        assert.deepStrictEqual(writers.filter((_, at) => created[at]), [stored])
      }
    }))

  rule("a list has the names of its range, in their order", (bucket) =>
    Effect.gen(function*() {
      // A hyphen comes before a slash, and a digit after it.
      const all = ["README", "a-1/x", "a/1/1", "a/1/2", "a/10/1", "a/2", "a0", "b/1"]
      assert.isEmpty(yield* bucket.list({ prefix: "", limit: 1 }))
      for (const name of all.toReversed()) yield* bucket.create(name, bytesOf(name))
      const ranges = ["", "a", "a/", "a/1", "a/1/", "c/"].flatMap((prefix) =>
        [undefined, "a/", "a/1/1", "a/1/z", "a/2"].filter((after) => after?.startsWith(prefix) !== false)
          .flatMap((after) => [1, 3, 1000].map((limit): Range => ({ prefix, after, limit })))
      )
      for (const range of ranges) {
        assert.deepStrictEqual(
          (yield* bucket.list(range)).map(({ name }) => name),
          all.filter((name) => name.startsWith(range.prefix) && name > (range.after ?? "")).slice(0, range.limit),
          JSON.stringify(range)
        )
      }
    }))

  rule("a new object is young", (bucket) =>
    Effect.gen(function*() {
      yield* bucket.create("a", bytesOf("a"))
      const [found] = yield* bucket.list({ prefix: "", limit: 1 })
      assert.closeTo(found!.ageMillis, 30_000, 30_000)
    }))

  rule("a removed object is gone, and its name is free again", (bucket) =>
    Effect.gen(function*() {
      yield* bucket.remove("a/b/c")
      for (const name of ["a/b/c", "a/d/e"]) yield* bucket.create(name, bytesOf(name))
      yield* bucket.remove("a/b/c")
      assert.isUndefined(yield* bucket.get("a/b/c"))
      assert.deepStrictEqual((yield* bucket.list({ prefix: "a/", limit: 1 })).map(({ name }) => name), ["a/d/e"])
      assert.isTrue(yield* bucket.create("a/b/c", bytesOf("again")))
    }))
}
