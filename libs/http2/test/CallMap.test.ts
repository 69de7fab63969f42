import { expect, it } from "@effect/vitest"
import { CallMap } from "../src/connection/CallMap.ts"
import * as Limits from "../src/Limits.ts"

it("a map of calls that is copied during a pass keeps its entries and leaves out deleted ones", () => {
  const map = new CallMap<number, number>()
  for (const id of [1, 2, 3]) map.set(id, id)
  const seen: Array<number> = []
  for (const id of map.values()) {
    seen.push(id)
    for (let call = 0; call < 2 * Limits.mapRenewalCalls; call++) {
      map.set(4, 4)
      map.delete(4)
    }
    map.delete(2)
  }
  expect(seen).toEqual([1, 3])
  expect([map.size, map.get(1), map.get(3)]).toEqual([2, 1, 3])
})
