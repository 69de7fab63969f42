import { assert, it } from "@effect/vitest"
import * as Limits from "../../src/Limits.ts"
import { SyncTimes } from "../../src/log/SyncTimes.ts"

it("the slowest sync counts while it hangs, and is forgotten within two windows", () => {
  const times = new SyncTimes()
  times.begin(100)
  assert.strictEqual(times.slowestMillis(800), 700)
  times.end(1000)
  times.begin(2000)
  times.end(2005)
  const after = (windows: number) => times.slowestMillis(2005 + windows * Limits.slowestSyncMillis)
  assert.deepEqual([after(0), after(1), after(2)], [900, 900, 0])
})
