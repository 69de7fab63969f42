/**
 * Lists the failed tests again at the end of `npm test`. The projects are tested at the same time, so the output of a
 * failed test can be pages above the end. A vitest reporter collects a few lines for each failure. It also
 * collects the tests that were skipped with a reason, so that a green run does not hide them.
 */
import { appendFileSync, existsSync, mkdirSync, readFileSync, rmSync } from "node:fs"
import { dirname, join, relative } from "node:path"
import { root } from "./install.mjs"

const messageCharactersMax = 400

export default class FailedTests {
  #path

  constructor({ path }) {
    this.#path = path
  }

  onTestRunEnd(modules, unhandledErrors) {
    const skipped = modules.flatMap((module) =>
      [...module.children.allTests("skipped")].map((test) => test.result().note).filter((note) => note !== undefined)
        .map((note) => `  ${relative(root, module.moduleId)}: ${note}\n`)
    )
    append(skippedPathOf(this.#path), [...new Set(skipped)])
    const lines = []
    for (const module of modules) {
      const file = relative(root, module.moduleId)
      for (const error of module.errors()) lines.push(line(file, error))
      for (const suite of module.children.allSuites()) {
        for (const error of suite.errors()) lines.push(line(`${file}: ${suite.fullName}`, error))
      }
      for (const test of module.children.allTests("failed")) {
        lines.push(line(`${file}: ${test.fullName}`, test.result().errors[0]))
      }
    }
    for (const error of unhandledErrors) lines.push(line(relative(root, process.cwd()), error))
    append(this.#path, lines)
  }
}

const skippedPathOf = (path) => join(dirname(path), "skipped-tests.txt")

const append = (path, lines) => {
  if (lines.length === 0) return
  mkdirSync(dirname(path), { recursive: true })
  appendFileSync(path, lines.join(""))
}

const line = (where, error) => {
  const message = String(error?.message ?? error).replaceAll(/\s+/g, " ").slice(0, messageCharactersMax)
  const frame = error?.stacks?.[0]
  const at = frame === undefined ? "" : `\n    at ${relative(root, frame.file)}:${frame.line}`
  return `  ${where}\n    ${message}${at}\n`
}

/** The file in which all tests of this workspace collect their failures. */
export const failedTestsPath = join(root, ".nx", "vitest", "failed-tests.txt")

export const forget = () => {
  for (const path of [failedTestsPath, skippedPathOf(failedTestsPath)]) rmSync(path, { force: true })
}

const listed = (title, path) => existsSync(path) ? `${title}:\n${readFileSync(path, "utf8")}` : undefined

/** Returns the failures since the last call of `forget`, or undefined if there are none. */
export const failures = () => listed("Failed tests", failedTestsPath)

/** The same for skipped tests. */
export const skips = () => listed("Skipped tests", skippedPathOf(failedTestsPath))
