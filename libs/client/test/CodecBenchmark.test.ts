import { assert, describe, it } from "@effect/vitest"
import { execFileSync } from "node:child_process"
import { join } from "node:path"

describe("the benchmark of the client protocol", () => {
  it("002.21: runs, and shows that a put is smaller than in JSON", () => {
    const program = join(import.meta.dirname, "../benchmark/Codec.ts")
    const printed = execFileSync(process.execPath, [program, "10"], { encoding: "utf8" })
    const [binary, json] = Array.from(printed.matchAll(/(\d+) bytes and \d+ ns/g), ([, bytes]) => Number(bytes))
    assert.isBelow(binary!, json!)
  })
})
