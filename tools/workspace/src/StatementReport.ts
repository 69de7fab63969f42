/** Turns the results of tests into one line for each acceptance statement. */
import * as Statements from "./Statements.ts"

/** One file in the JSON report of vitest. */
export interface FileResult {
  readonly name: string
  readonly status: string
  readonly assertionResults: ReadonlyArray<{
    readonly ancestorTitles: ReadonlyArray<string>
    readonly title: string
    readonly status: string
  }>
}

export interface Outcome {
  readonly statement: string
  readonly status: "passed" | "failed" | "skipped"
  readonly file: string
}

/** If a file has no result, or fails outside of its tests, all statements that its source names have failed. */
export const outcomesOf = (file: string, source: string, result: FileResult | undefined): ReadonlyArray<Outcome> => {
  if (result === undefined || (hasFailed(result) && !result.assertionResults.some(hasFailed))) {
    return Statements.ofSource(source).map((statement) => ({ statement, status: "failed", file }))
  }
  return result.assertionResults.flatMap(({ ancestorTitles, status, title }) =>
    [...new Set([...ancestorTitles, title].flatMap(Statements.ofName))].map((statement): Outcome => ({
      statement,
      status: status === "passed" || status === "failed" ? status : "skipped",
      file
    }))
  )
}

export const lineOf = (statement: string, outcomes: ReadonlyArray<Outcome>): string => {
  const having = (status: Outcome["status"]) =>
    outcomes.filter((each) => each.statement === statement && each.status === status)
  const [failed, passed, skipped] = [having("failed"), having("passed"), having("skipped")]
  if (failed.length > 0) return `not ok ${statement} ${summaryOf(failed)}`
  const tests = [passed, skipped].filter((some) => some.length > 0).map(summaryOf).join("; ")
  if (passed.length === 0) return `untested ${statement} ${tests}`.trimEnd()
  const note = Statements.restricted[statement]
  return `ok ${statement} ${note === undefined ? "" : `(in part: ${note}) `}${tests}`
}

export const hasFailed = ({ status }: { readonly status: string }): boolean => status === "failed"

const summaryOf = (outcomes: ReadonlyArray<Outcome>): string =>
  `${outcomes.length} ${outcomes[0]!.status} in ${[...new Set(outcomes.map(({ file }) => file))].join(", ")}`
