import { assert, it } from "@effect/vitest"
import { Changes, type Keyed } from "../src/storage/Changes.ts"

const request = (requestId: string): Keyed => ({ requestId, keys: [], value: new Uint8Array() })

it("the first request with a key counts, and a commit names all that it has not written", () => {
  const commit = new Changes()
  const other = new Changes()
  commit.writes.set("state", undefined)
  commit.addKeyed("new", request("first"))
  other.addKeyed("new", request("second"))
  other.addKeyed("new", request("third"))
  other.addKeyed("stored", request("late"))
  commit.absorb(other)
  assert.strictEqual(commit.findKeyed("new")?.requestId, "first")
  const dropped = commit.dropped({ 0: true, 1: { succeeded: true }, 2: { succeeded: false } })
  assert.sameMembers(dropped.map(({ requestId }) => requestId), ["second", "third", "late"])
})
