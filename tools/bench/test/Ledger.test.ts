import { assert, describe, it } from "@effect/vitest"
import { Watched, Writes } from "../src/soak/Ledger.ts"

describe("the writes of a long run", () => {
  const writes = new Writes()
  for (let put = 0; put < 3; put++) writes.send("k")
  writes.acknowledge("k", "new", 9)
  writes.acknowledge("k", "old", 5)
  const check = (value: string, version: number, modRevision: number) =>
    writes.check("k", writes.of("k"), { value: new TextEncoder().encode(value), version, modRevision })

  it("may include a put that has no answer", () => {
    assert.isUndefined(check("new", 2, 9))
    assert.isUndefined(check("unanswered", 3, 12))
  })

  it("must not be lost, repeated or changed", () => {
    assert.include(writes.check("k", writes.of("k"), undefined), "lost a write")
    assert.include(check("old", 2, 5), "lost a write")
    assert.include(check("new", 1, 9), "lost a write")
    assert.include(check("new", 4, 12), "only 3 puts were sent")
    assert.include(check("old", 2, 9), "does not have the value")
  })
})

it("a watch must deliver each version once, in order, up to the last", () => {
  const watched = new Watched()
  assert.isUndefined(watched.add("a", { version: 1, modRevision: 5 }))
  assert.include(watched.add("a", { version: 1, modRevision: 5 }), "version 1 of a after version 1")
  assert.include(watched.add("a", { version: 3, modRevision: 7 }), "version 3 of a after version 1")
  assert.include(watched.add("b", { version: 1, modRevision: 4 }), "revision 4 after 5")
  assert.isUndefined(watched.check("a", { version: 1 }))
  assert.include(watched.check("a", { version: 2 }), "has missed")
})
