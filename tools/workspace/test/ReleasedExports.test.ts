/**
 * Programs that use an exported name of a release must work with every later version. `releasedExports.txt` has these
 * names. After a release, write it anew with `node tools/workspace/src/main.ts exports`.
 */
import { assert, describe, it } from "@effect/vitest"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import * as Exports from "../src/Exports.ts"

describe("the exports of all releases", () => {
  it("are all there", () => {
    const released = Exports.parse(readFileSync(join(import.meta.dirname, "releasedExports.txt"), "utf8"))
    assert.deepStrictEqual(Exports.without(released, Exports.of(join(import.meta.dirname, "../../.."))), [])
  })
})
