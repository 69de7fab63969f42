import { assert, describe, it } from "@effect/vitest"
import { deepStrictEqual } from "node:assert"
import * as CurrentRow from "../../src/format/CurrentRow.ts"
import * as Layout from "../../src/format/Layout.ts"
import * as Limits from "../../src/Limits.ts"
import { PackedRows } from "../../src/mvcc/PackedRows.ts"
import { Dice } from "../Model.ts"

const place = (main: number, sub = 0): Layout.Place => ({ main, sub, position: Layout.shortBit | 3 })

/**
 * Puts and deletes random keys, and compares each row that is found with the newest one. Returns how many were found.
 */
const compare = (
  seed: number,
  keys: number,
  bytesMax?: number
): { readonly found: number; readonly sought: number } => {
  const dice = new Dice(seed)
  const packed = new PackedRows(bytesMax)
  const model = new Map<string, CurrentRow.CurrentRow>()
  const counts = { found: 0, sought: 0 }
  for (let main = 2; main < 60_000; main++) {
    const number = dice.roll(keys)
    const key = `${number}/${"k".repeat(number % 50)}ÿ`
    const before = model.get(key) ?? CurrentRow.absent
    const after = dice.roll(5) === 0
      ? CurrentRow.remove(before, place(main, dice.roll(2)))
      : CurrentRow.put(before, place(main), "v".repeat(dice.roll(4) === 0 ? 3000 : dice.roll(2)))
    model.set(key, after)
    packed.set(key, after)
    const other = `${dice.roll(keys)}/`
    for (const sought of [key, other + "k".repeat(Number.parseInt(other) % 50) + "ÿ"]) {
      const row = packed.get(sought)
      const expected = model.get(sought)
      if (expected !== undefined) counts.sought++
      if (row === undefined) continue
      counts.found++
      // Node's assertion is much faster than Vitest's.
      deepStrictEqual(row, CurrentRow.withValue(expected!, expected!.valueBytes === 0 ? "" : undefined))
    }
  }
  return counts
}

describe("PackedRows", () => {
  it("returns the newest row of every key without its value", () => {
    for (const keys of [10, 10_000]) {
      const { found, sought } = compare(keys, keys)
      assert.strictEqual(found, sought)
    }
  })

  it("drops older rows at its limit, but never returns an old version", () => {
    const { found, sought } = compare(1, 10_000, 128 * 1024)
    assert.isBelow(found, sought)
    assert.isAbove(found, sought / 2)
  })

  it("keeps nothing without memory", () => {
    assert.strictEqual(compare(1, 10, 0).found, 0)
  })

  it("keeps that a key is missing", () => {
    const packed = new PackedRows()
    packed.set("key", CurrentRow.absent)
    assert.strictEqual(packed.get("key"), CurrentRow.absent)
    assert.isUndefined(packed.get("other"))
  })

  it("leaves out rows of layout 1 and long keys", () => {
    const packed = new PackedRows()
    packed.set("key", CurrentRow.absent)
    packed.set("key", CurrentRow.put(CurrentRow.absent, { main: 2, sub: 0, position: 0 }, "v"))
    const long = "k".repeat(Limits.packedKeyBytesMax + 1)
    packed.set(long, CurrentRow.put(CurrentRow.absent, place(2), "v"))
    assert.isUndefined(packed.get("key"))
    assert.isUndefined(packed.get(long))
  })
})
