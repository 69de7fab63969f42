import { assert, it } from "@effect/vitest"
import { spawnSync } from "node:child_process"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import * as Summary from "../src/report/Summary.ts"

const quoted = (specifier: string): string => JSON.stringify(import.meta.resolve(specifier))

const files = {
  "vitest.config.mjs": `
    import { make } from ${quoted("../src/report/Reporter.ts")}
    export default { test: { reporters: [make("report.json")] } }`,
  "some.test.js": `
    import { afterAll, describe, expect, it } from ${quoted("vitest")}
    it("holds", () => {})
    for (const name of ["one", "two"]) it(name, ({ skip }) => skip("needs a program"))
    describe("a suite", () => {
      it("does not hold", () => expect(1).toBe(2))
      it("differs", () => expect(["same", "ours"]).toEqual(["same", "theirs"]))
      afterAll(() => { throw new Error("left open") })
    })`,
  "broken.test.js": "throw new Error('does not load')"
}

it("the summary lists the slowest tasks first, and the failed ones last", () => {
  const task = (name: string, dur: number, status: string): Summary.Event => ({ ph: "X", name, dur, args: { status } })
  const text = Summary.render([{ ph: "M" }, task("a", 2e6, "success"), task("b", 61.4e6, "failure")], [])
  assert.match(text, /^Slowest tasks:\n +61 s {2}b\n +2 s {2}a\n/)
  assert.match(text, /Failed tasks.*:\n {2}b$/)
})

it("the summary has the position and reason of each failure, and each reason for a skip once", (test) => {
  const cwd = mkdtempSync(join(tmpdir(), "dkv-report-"))
  test.onTestFinished(() => rmSync(cwd, { recursive: true }))
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text)
  assert.strictEqual(
    spawnSync(join(import.meta.dirname, "../../../node_modules/.bin/vitest"), ["run"], { cwd }).status,
    1
  )

  const text = Summary.render([], [JSON.parse(readFileSync(join(cwd, "report.json"), "utf8"))])
  assert.match(text, /Skipped tests:\n.*some\.test\.js: needs a program\n\n/)
  assert.match(text, /some\.test\.js: a suite > does not hold\n {4}expected 1 to be 2[^]*? {4}at .*some\.test\.js:6/)
  assert.match(
    text,
    /a suite > differs\n.*\n {4}- Expected\n {4}\+ Received\n {4}- +"theirs",\n {4}\+ +"ours",\n {4}at /
  )
  assert.match(text, /some\.test\.js: a suite\n {4}left open/)
  assert.match(text, /broken\.test\.js\n {4}does not load/)
  assert.include(text, "tests: 1 passed, 4 failed, 2 skipped")
})
