import { assert, describe, it } from "@effect/vitest"
import { execFileSync } from "node:child_process"
import { join } from "node:path"

describe("the benchmark of the client protocol", () => {
  it("measures the batch layout and JSON", () => {
    const program = join(import.meta.dirname, "../bench/Codec.ts")
    const printed = execFileSync(process.execPath, [program, "10"], { encoding: "utf8" })
    assert.lengthOf([...printed.matchAll(/\d+ bytes and \d+ ns/g)], 2)
  })
})
