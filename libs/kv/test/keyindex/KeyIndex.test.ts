import { assert, describe, it } from "@effect/vitest"
import * as CurrentRow from "../../src/format/CurrentRow.ts"
import { allKeys, type Range } from "../../src/format/KeyRange.ts"
import { pack } from "../../src/keyindex/IndexPage.ts"
import { KeyIndex } from "../../src/keyindex/KeyIndex.ts"
import * as Limits from "../../src/Limits.ts"
import { Dice } from "../Model.ts"

const loaded = (bytesMax?: number): KeyIndex => {
  const index = new KeyIndex(bytesMax)
  index.fill(allKeys, [])
  return index
}

const place = (main: number, sub = 0) => ({ main, sub, position: 0x80 })

const put = (index: KeyIndex, key: string, main: number): void => {
  const before = index.pageOf(key).get(key)
  index.set(key, CurrentRow.put(before, place(main), "value"), before)
}

const remove = (index: KeyIndex, key: string, main: number): void => {
  const before = index.pageOf(key).get(key)
  index.set(key, CurrentRow.remove(before, place(main)), before)
}

const keysIn = (index: KeyIndex, range: Range, reverse = false): Array<string> => {
  const keys: Array<string> = []
  index.walk(range, reverse, Infinity, { passes: () => false, visit: (entry) => keys.push(entry.key()) > 0 })
  return keys
}

describe("the index", () => {
  it("has the rows of a map, in order, for keys of any bytes and length", () => {
    for (let seed = 1; seed <= 5; seed++) {
      const dice = new Dice(seed)
      const index = loaded()
      const rows = new Map<string, CurrentRow.CurrentRow>()
      const part = () => dice.pick(["", "\0", "a", "b/", "\xff", "/registry/pods/", String(dice.roll(20))])
      const name = () =>
        (dice.roll(200) === 0 ? "x".repeat(dice.roll(Limits.commandKeyBytesMax)) : "k") + part() + part() + part()
      for (let main = 2 ** 40; main < 2 ** 40 + 10_000; main++) {
        const key = name()
        const before = rows.get(key) ?? CurrentRow.absent
        if (!CurrentRow.exists(before) && before.main > 0 && dice.roll(2) === 0) {
          index.removeTombstone(key, before.main)
          rows.delete(key)
          continue
        }
        const row = CurrentRow.exists(before) && dice.roll(3) === 0
          ? CurrentRow.remove(before, place(main, dice.roll(1000)))
          : CurrentRow.withValue(
            CurrentRow.put(before, place(main), "v".repeat(1 + dice.roll(300)), dice.roll(3) * 2 ** 50),
            undefined
          )
        assert.isTrue(index.set(key, row, before))
        rows.set(key, row)
      }
      for (const [key, row] of rows) assert.deepStrictEqual(index.pageOf(key).get(key), row, `seed ${seed}`)
      const all = [...rows.keys()].sort()
      for (let round = 0; round < 50; round++) {
        const [from, to] = [name(), name()].sort() as [string, string]
        if (from === to) continue
        const expected = all.filter((key) => key >= from && key < to)
        assert.deepStrictEqual(keysIn(index, { from, to }), expected, `seed ${seed}`)
        assert.deepStrictEqual(keysIn(index, { from, to }, true), expected.toReversed(), `seed ${seed}`)
      }
    }
  })

  it("tells without the history whether a key existed, unless it may have had an earlier life", () => {
    const index = loaded()
    const lifeOf = (key: string) => {
      const existed: Array<boolean | undefined> = []
      index.walk({ from: key, to: `${key}\0` }, false, Infinity, {
        passes: () => false,
        visit: (entry) => existed.push(...[9, 10, 19, 20, 30].map((at) => entry.existedAt(at))) > 0
      })
      return existed
    }
    put(index, "a", 10)
    put(index, "a", 15)
    assert.deepStrictEqual(lifeOf("a"), [false, true, true, true, true])
    remove(index, "a", 20)
    assert.deepStrictEqual(lifeOf("a"), [false, true, true, false, false])
    put(index, "a", 30)
    assert.deepStrictEqual(lifeOf("a"), [undefined, undefined, undefined, undefined, true])
  })

  it("needs less than 55 bytes for a key, and gives them back when the key is gone", () => {
    const index = loaded()
    const keys = Array.from(
      { length: 50_000 },
      (_, at) => `/services/web/${String(at * 7919 % 50_000).padStart(8, "0")}`
    )
    for (const [at, key] of keys.entries()) put(index, key, 1_000_000 + at)
    assert.isBelow(index.bytes / keys.length, 55)
    for (const key of keys) remove(index, key, 2_000_000)
    for (const key of keys) index.removeTombstone(key, 2_000_000)
    assert.isBelow(index.bytes, 4 * Limits.indexPageOverheadBytes)
  })

  it("keeps a key that was put again when its former tombstone is removed", () => {
    const index = loaded()
    put(index, "a", 2)
    remove(index, "a", 3)
    put(index, "a", 4)
    index.removeTombstone("a", 3)
    assert.deepStrictEqual(keysIn(index, allKeys), ["a"])
  })

  it("drops pages at its limit, but not those in use, and not those with unpublished changes", () => {
    const index = loaded(16_000)
    for (let at = 0; at < 20_000; at++) {
      const key = `key ${String(at).padStart(5, "0")}`
      put(index, key, 2 + at)
      index.pageOf("key 00000")
      index.trim(1 + at)
      assert.isAtMost(index.bytes, 16_000)
      assert.isTrue(index.pageOf(key).isLoaded)
    }
    const gap = index.gapFrom("")!
    assert.isFalse(index.set(gap.from, CurrentRow.put(CurrentRow.absent, place(30_000), ""), CurrentRow.absent))
    assert.isTrue(index.walk(allKeys, false, Infinity, { passes: () => false, visit: () => true }).isAtGap)
    const row = CurrentRow.put(CurrentRow.absent, place(7), "")
    index.fill({ from: gap.from, to: `${gap.from}\0` }, [pack(gap.from, row, CurrentRow.absent)])
    assert.deepStrictEqual(index.pageOf(gap.from).get(gap.from), row)
  })
})
