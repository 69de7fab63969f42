import { assert, describe, it } from "@effect/vitest"
import * as StatementReport from "../src/StatementReport.ts"
import * as Statements from "../src/Statements.ts"

/** The line of a statement whose file and tests have these states. */
const line = (statement: string, status: string | undefined, ...tests: ReadonlyArray<string>): string => {
  const title = `009.1, ${statement}, GHSA-1: works`
  const assertionResults = tests.map((status) => ({ ancestorTitles: ["a suite"], title, status }))
  const result = status === undefined ? undefined : { name: "a", status, assertionResults }
  return StatementReport.lineOf(statement, StatementReport.outcomesOf("a", `it("${title}")`, result))
}

describe("an acceptance statement", () => {
  it("is one of 121, and counts only at the start of a name", () => {
    assert.lengthOf(Statements.all, 121)
    assert.includeMembers([...Statements.all], Object.keys(Statements.restricted))
    assert.isEmpty(Statements.ofName("unlike 000.1: works"))
  })

  it("is ok only if a test has passed and none has failed", () => {
    assert.strictEqual(line("000.1", "passed", "passed", "skipped"), "ok 000.1 1 passed in a; 1 skipped in a")
    assert.strictEqual(line("000.1", "failed", "passed", "failed"), "not ok 000.1 1 failed in a")
    assert.strictEqual(line("000.1", "passed", "todo"), "untested 000.1 1 skipped in a")
    assert.strictEqual(line("000.1", "passed"), "untested 000.1")
  })

  it("is not ok if its file does not load or has no result", () => {
    for (const status of ["failed", undefined]) assert.match(line("000.1", status), /^not ok/)
  })

  it("shows the part that does not hold", () => {
    for (const each of Object.keys(Statements.restricted)) assert.match(line(each, "passed", "passed"), /^ok .*in part/)
  })
})
