import { assert, it } from "@effect/vitest"
import { SortedSet } from "../../src/lease/SortedSet.ts"
import { Dice } from "../Model.ts"

it("a sorted set has the values of a set, in order, while it grows and shrinks", () => {
  const dice = new Dice(1)
  const [set, model] = [new SortedSet<number>(), new Set<number>()]
  for (const addsOfTen of [1, 9, 5, 1, 0, 0, 9]) {
    for (let step = 0; step < 10_000; step++) {
      const value = dice.roll(2000)
      assert.strictEqual(set.has(value), model.has(value))
      const change = dice.roll(10) < addsOfTen ? "add" : "delete"
      set[change](value)
      model[change](value)
    }
    const sorted = [...model].sort((one, other) => one - other)
    assert.deepStrictEqual([set.size, [...set]], [model.size, sorted])
    for (let bound = -1; bound <= 2000; bound += 23) {
      assert.deepStrictEqual([...set.above(bound)], sorted.filter((value) => value > bound))
      assert.strictEqual(set.firstFrom(bound), sorted.find((value) => value >= bound))
    }
  }
})
