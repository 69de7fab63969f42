import { assert, it } from "@effect/vitest"
import { PageList } from "../../src/keyindex/PageList.ts"
import { Dice } from "../Model.ts"

it("has the pages of an array, also when a change spans several blocks", () => {
  const dice = new Dice(1)
  const array = [{ from: "" }]
  const list = new PageList(array[0]!, 4)
  for (let round = 0; round < 1000; round++) {
    const position = dice.roll(array.length)
    const count = 1 + dice.roll(Math.min(dice.pick([1, 2, 40]), array.length - position))
    const pages = Array.from({ length: 1 + dice.roll(dice.pick([1, 3, 20])) }, () => ({ from: "" }))
    assert.sameOrderedMembers([...list.replace(position, count, pages)], array.splice(position, count, ...pages))
    for (const [at, page] of array.entries()) page.from = String(at).padStart(5, "0")
    assert.strictEqual(list.length, array.length)
    for (let at = -1; at <= array.length; at++) assert.strictEqual(list.at(at), array[at])
    const sought = dice.roll(array.length)
    for (const suffix of ["", "x"]) assert.strictEqual(list.positionOf(array[sought]!.from + suffix), sought)
  }
})
