import { assert, describe, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { KeyBounds, Limits, LockKeys, Operation } from "../src/index.ts"

const bytes = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, "latin1"))
const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString("latin1")
const kvOf = (key: string, createRevision = 1, lease = 0): Operation.KeyValue => ({
  key: bytes(key),
  value: bytes(""),
  createRevision,
  modRevision: createRevision,
  version: 1,
  lease
})
const pageOf = (kvs: ReadonlyArray<Operation.KeyValue>, limit: number, revision = 9): Operation.RangeResult => ({
  _tag: "Range",
  revision,
  kvs: kvs.slice(0, limit),
  more: kvs.length > limit
})

describe("pages", () => {
  const longest = (last: string): string => last.padStart(Limits.keyBytesMax, last)
  const keys = ["\0", "a", "a\0", longest("a"), "b", longest("\xff")]

  for (const reverse of [false, true]) {
    it.effect(`have each key once, at the revision of the first page${reverse ? ", in reverse" : ""}`, () =>
      Effect.gen(function*() {
        const revisions: Array<number | undefined> = []
        const paging = { limit: Infinity, pageSize: 1, reverse }
        const pages = KeyBounds.pages(KeyBounds.ofPrefix(bytes("")), paging, ({ end, key, limit, revision }) => {
          assert.isAtMost(key.length, Limits.keyBytesMax)
          revisions.push(revision)
          const within = keys.filter((each) => each >= text(key) && (KeyBounds.isZero(end) || each < text(end)))
          const page = pageOf((reverse ? within.toReversed() : within).map((key) => kvOf(key)), limit, revisions.length)
          return Effect.succeed({ ...page, more: true })
        })
        const read = (yield* Stream.runCollect(pages)).flatMap(({ kvs }) => kvs.map(({ key }) => text(key)))
        assert.deepStrictEqual(read, reverse ? keys.toReversed() : keys)
        assert.deepStrictEqual(revisions, [undefined, 1, 1, 1, 1, 1])
      }))
  }

  it("stay within their range after a key outside of it", () => {
    const range = { key: bytes("f"), end: bytes("m") }
    assert.deepStrictEqual(KeyBounds.after(range, bytes("a"), false), range)
    assert.deepStrictEqual(KeyBounds.after(range, bytes("z"), true), range)
  })
})

it.effect("the queue of a lock has only keys that are named after their lease", () =>
  Effect.gen(function*() {
    const all = [kvOf("l/x", 1, 7), kvOf("l/a", 2, 10), kvOf("l/b", 3), kvOf("l/a-1", 4, 10), kvOf("l/y/b", 5, 11)]
    const find = (wanted: LockKeys.Wanted) =>
      LockKeys.find(2, wanted, ({ maxCreateRevision = 9, minCreateRevision = 0, reverse }) => {
        const kvs = all.filter((kv) => kv.createRevision >= minCreateRevision && kv.createRevision <= maxCreateRevision)
        return Effect.succeed(pageOf(reverse ? kvs.toReversed() : kvs, 1))
      }).pipe(Effect.map(({ isGone, place }) => isGone ? "gone" : place?.createRevision))
    const wanted = ["first", "last", { before: 4 }, { before: 2 }, { before: 6 }] as const
    assert.deepStrictEqual(yield* Effect.forEach(wanted, find), [2, 4, 2, undefined, "gone"])
  }))

describe.each(["first", "last"] as const)("the %s place of a lock", (wanted) => {
  const others = (count: number, revisionOf: (at: number) => number) =>
    Array.from({ length: count }, (_, at) => kvOf(`l/-${at}`, revisionOf(at)))

  const find = Effect.fnUntraced(function*(all: ReadonlyArray<Operation.KeyValue>) {
    let pages = 0
    const { place } = yield* LockKeys.find(2, wanted, (search) => {
      const { limit, maxCreateRevision = Infinity, minCreateRevision = 0, reverse } = search
      const kvs = all.filter((kv) => kv.createRevision >= minCreateRevision && kv.createRevision <= maxCreateRevision)
      pages++
      return Effect.succeed(
        pageOf(kvs.sort((a, b) => (reverse ? -1 : 1) * (a.createRevision - b.createRevision)), limit)
      )
    })
    return { pages, token: place?.createRevision }
  })

  it.effect("is found in few pages behind 20 000 other keys", () =>
    Effect.gen(function*() {
      const all = others(40_000, (at) => at + 2).with(20_000, kvOf("l/a", 20_002, 10))
      assert.deepStrictEqual(yield* find(all), { pages: 7, token: 20_002 })
    }))

  it.effect("is found among many keys of its own revision", () =>
    Effect.gen(function*() {
      assert.deepInclude(yield* find([...others(100, () => 5), kvOf("l/a", 5, 10)]), { token: 5 })
    }))
})

it("a put with any option is not plain", () => {
  const put = { _tag: "Put", key: bytes("k"), value: bytes("v") } as const
  const puts = [put, { ...put, lease: undefined }, { ...put, lease: 1 }, { ...put, ttl: 1 }, { ...put, previous: true }]
  assert.deepStrictEqual(puts.map(Operation.isPlain), [true, true, false, false, false])
})
