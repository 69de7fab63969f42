/**
 * Programs that use an exported name of a release must work with every later version. `releasedExports.txt` has these
 * names. After a release, write it anew with `node tools/workspace/src/main.ts exports`.
 */
import { assert, describe, it } from "@effect/vitest"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import * as Exports from "../src/Exports.ts"

describe("the exports of all releases", () => {
  const released = Exports.parse(readFileSync(join(import.meta.dirname, "releasedExports.txt"), "utf8"))
  const present = Exports.of(join(import.meta.dirname, "../../.."))

  it("are all there", () => {
    assert.deepStrictEqual(Exports.without(released, present), [])
  })

  it("gain no limit by accident", () => {
    const limits = new Map([...present].filter(([module]) => module.endsWith(" Limits") && released.has(module)))
    const advice = "put the constant beside its code, or add it to releasedExports.txt if users need it"
    assert.deepStrictEqual(Exports.without(limits, released), [], advice)
  })
})
