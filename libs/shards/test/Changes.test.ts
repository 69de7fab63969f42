import { assert, it } from "@effect/vitest"
import { Changes, type Keyed } from "../src/storage/Changes.ts"

const value = new Uint8Array()
const request = (requestId: string): Keyed => ({ requestId, keys: [], value, notice: { key: requestId, value } })

it("the first request with a key counts, and a repeat is noted unless it is rolled back", () => {
  const commit = new Changes()
  const inner = new Changes(commit)
  commit.addKeyed("event", request("first"))
  inner.addKeyed("event", request("second"))
  assert.isEmpty([...commit.writes])
  inner.moveTo(commit)
  assert.deepEqual([commit.findKeyed("event")!.requestId, ...commit.writes.keys()], ["first", "second"])
})
