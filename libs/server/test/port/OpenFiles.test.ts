import { assert, describe, it } from "@effect/vitest"
import * as Limits from "../../src/Limits.ts"
import * as OpenFiles from "../../src/port/OpenFiles.ts"

describe("OpenFiles", () => {
  it("reserves the open files of the member, and three quarters of a low limit", () => {
    const cases = [
      [undefined, Limits.connectionsMax],
      [1_000_000, Limits.connectionsMax],
      [Limits.connectionsMax + Limits.openFilesReserved, Limits.connectionsMax],
      [4096, 4096 - Limits.openFilesReserved],
      [1024, 256],
      [256, 64]
    ] as const
    for (const [limit, connections] of cases) {
      assert.strictEqual(OpenFiles.connectionsFor(limit), connections, `${limit}`)
    }
  })

  it("reads the limit of this process on Linux", () => {
    const limit = OpenFiles.limit()
    if (process.platform === "linux") assert.isAbove(limit ?? 0, 0)
    else assert.isUndefined(limit)
  })
})
