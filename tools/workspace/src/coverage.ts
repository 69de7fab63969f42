/**
 * Runs the tests whose names begin with numbers of acceptance statements, and prints a line for each statement. Exits
 * with 1 if a test fails. The output of the tests goes to the error output.
 *
 *     npm run coverage:seeds [-- PROJECT|STATEMENT...]
 */
import { spawnSync } from "node:child_process"
import { existsSync, globSync, mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import * as StatementReport from "./StatementReport.ts"
import * as Statements from "./Statements.ts"

const root = join(import.meta.dirname, "../../..")

const sourceOf = (file: string): string => readFileSync(join(root, file), "utf8")

/** Returns no results if vitest failed for a reason that its report does not show. */
const runVitest = (
  project: string,
  files: ReadonlyArray<string>,
  statements: ReadonlyArray<string>
): ReadonlyArray<StatementReport.FileResult> => {
  const directory = mkdtempSync(join(tmpdir(), "dkv-coverage-"))
  const report = join(directory, "report.json")
  try {
    const { error, status } = spawnSync(process.execPath, [
      join(root, "node_modules/vitest/vitest.mjs"),
      "run",
      `--config=${join(root, "tools/workspace/vitest.config.mjs")}`,
      "--root=.",
      "--silent=passed-only",
      "--reporter=dot",
      "--reporter=json",
      `--outputFile.json=${report}`,
      `--testNamePattern=(${statements.join("|").replaceAll(".", "\\.")})[,:]`,
      ...files.map((file) => join(root, file))
    ], { cwd: join(root, project), stdio: ["ignore", process.stderr, "inherit"] })
    if (error !== undefined) throw error
    if (!existsSync(report)) return []
    const results: ReadonlyArray<StatementReport.FileResult> = JSON.parse(readFileSync(report, "utf8")).testResults
    return status === 0 || results.some(StatementReport.hasFailed) ? results : []
  } finally {
    rmSync(directory, { recursive: true })
  }
}

const testProject = (project: string, statements: ReadonlyArray<string>): ReadonlyArray<StatementReport.Outcome> => {
  const files = globSync(`${project}/test/**/*.test.ts`, { cwd: root }).sort()
    .filter((file) => Statements.ofSource(sourceOf(file)).some((statement) => statements.includes(statement)))
  if (files.length === 0) return []
  const results = runVitest(project, files, statements)
  return files.flatMap((file) =>
    StatementReport.outcomesOf(file, sourceOf(file), results.find(({ name }) => name === join(root, file)))
  )
}

const namedBy = (word: string): ReadonlyArray<string> =>
  Statements.all.filter((statement) => statement === word || statement.startsWith(`${word}.`))

const main = (words: ReadonlyArray<string>): number => {
  const unknown = words.find((word) => namedBy(word).length === 0)
  if (unknown !== undefined) {
    console.error(`"${unknown}" names no statement: write a project such as 002, or a statement such as 002.12`)
    return 2
  }
  const statements = words.length === 0 ? Statements.all : words.flatMap(namedBy)
  const outcomes = globSync("{apps,libs,tools}/*", { cwd: root }).sort().flatMap((project) =>
    testProject(project, statements)
  )
  for (const statement of statements) console.log(StatementReport.lineOf(statement, outcomes))
  return outcomes.some(StatementReport.hasFailed) ? 1 : 0
}

process.exitCode = main(process.argv.slice(2))
