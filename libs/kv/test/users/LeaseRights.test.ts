/** A user may use a lease only with the right to write all of its keys. */
import type { Operation } from "@dkv/protocol"
import { assert, describe, it, vi } from "@effect/vitest"
import { LeaseDraft, LeaseTable } from "../../src/lease/LeaseTable.ts"
import { SortedSet } from "../../src/lease/SortedSet.ts"
import * as Permits from "../../src/rights/Permits.ts"
import { type Permission, Rights } from "../../src/users/Rights.ts"
import { Dice } from "../Model.ts"

const revoke: Operation.Transaction = {
  _tag: "Transaction",
  conditions: [],
  success: [{ _tag: "Revoke", id: 1 }],
  failure: []
}

const tableOf = (keys: Iterable<string>): LeaseTable => {
  const table = new LeaseTable()
  table.set(1, { ttlMillis: 5000, leftMillis: 0, index: 1 })
  for (const key of keys) table.attach(1, key)
  return table
}

describe("the rights on a lease", () => {
  it("are those on each of its keys, also while a batch changes them", () => {
    const dice = new Dice(1)
    const names = ["\0", "a", "a\0", "aa", "b", "c", "c\0", "d", "\xff", "\xff\xff"]
    const permission = (): Permission => ({
      kind: dice.pick(["read", "write", "readwrite"]),
      key: dice.pick(names),
      end: dice.pick(["", ...names])
    })
    const decisions = new Set<boolean>()
    for (let round = 0; round < 2000; round++) {
      const rights = new Rights(false, Array.from({ length: dice.roll(7) }, permission))
      const keys = new Set(Array.from({ length: dice.roll(5) }, () => dice.pick(names)))
      const expected = () => [...keys].every((key) => rights.mayWrite({ from: key, to: `${key}\0` }))
      const table = tableOf(keys)
      assert.strictEqual(Permits.transaction(rights, revoke, (id) => table.get(id)?.keys), expected())
      const draft = new LeaseDraft(table)
      for (let step = 0; step < 12; step++) {
        const key = dice.pick(dice.roll(2) === 0 || keys.size === 0 ? names : [...keys])
        if (keys.delete(key)) draft.move(key, 1, 0)
        else {
          draft.move(key, 0, 1)
          keys.add(key)
        }
        assert.deepStrictEqual(draft.keysOf(1, step), [...keys].sort().slice(0, step))
        if (dice.roll(2) === 0) continue
        assert.strictEqual(Permits.applied(rights, revoke, draft), expected(), `round ${round}`)
        decisions.add(expected())
      }
    }
    assert.strictEqual(decisions.size, 2)
  })

  it("are checked with one search for each range, however many keys it has", () => {
    const rights = new Rights(false, [{ kind: "write", key: "a", end: "b" }, { kind: "write", key: "c", end: "d" }])
    const draft = new LeaseDraft(tableOf(Array.from({ length: 100_000 }, (_, at) => `${"ac"[at % 2]}${at}`)))
    for (let at = 0; at < 1000; at++) draft.move(`a-${at}`, 0, 1)
    using searches = vi.spyOn(SortedSet.prototype, "firstFrom")
    using walks = vi.spyOn(SortedSet.prototype, "above")
    assert.isTrue(Permits.applied(rights, revoke, draft))
    assert.deepStrictEqual([searches.mock.calls.length, walks.mock.calls.length], [5, 0])
  })
})
