/** A vitest reporter that writes what the end of `npm test` lists. nx caches its file with the task. */
import { mkdirSync, writeFileSync } from "node:fs"
import { dirname, join, relative } from "node:path"
import { stripVTControlCharacters } from "node:util"
import type { Reporter as VitestReporter, TestCase, TestModule } from "vitest/node"

export interface Report {
  readonly passedCount: number
  /** A few lines for each failure. */
  readonly failed: ReadonlyArray<string>
  /** A line for each skipped test. Those of one file with one reason are equal. */
  readonly skipped: ReadonlyArray<string>
  readonly files: ReadonlyArray<Time>
}

export interface Time {
  readonly name: string
  readonly seconds: number
}

interface Failure {
  readonly message: string
  readonly diff?: string
  readonly stacks?: ReadonlyArray<{ readonly file: string; readonly line: number }>
}

const root = join(import.meta.dirname, "../../../..")
const messageCharactersMax = 1200

export const make = (path: string): VitestReporter => ({
  onTestRunEnd(modules, unhandledErrors) {
    const report: Report = {
      passedCount: modules.flatMap(({ children }) => [...children.allTests("passed")]).length,
      failed: [
        ...modules.flatMap(failuresOf),
        ...unhandledErrors.map((error) => describe(relative(root, process.cwd()), error))
      ],
      skipped: modules.flatMap(({ children }) => Array.from(children.allTests("skipped"), reasonOf)),
      files: modules.map((module) => ({ name: fileOf(module), seconds: module.diagnostic().duration / 1000 }))
    }
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, JSON.stringify(report))
  }
})

const fileOf = ({ moduleId }: TestModule): string => relative(root, moduleId)

const reasonOf = (test: TestCase): string => {
  const result = test.result()
  return `${fileOf(test.module)}: ${(result.state === "skipped" && result.note) || test.fullName}`
}

const failuresOf = (module: TestModule): ReadonlyArray<string> => {
  const file = fileOf(module)
  return [
    ...module.errors().map((error) => describe(file, error)),
    ...[...module.children.allSuites()].flatMap((suite) =>
      suite.errors().map((error) => describe(`${file}: ${suite.fullName}`, error))
    ),
    ...Array.from(
      module.children.allTests("failed"),
      (test) => describe(`${file}: ${test.fullName}`, test.result().errors?.[0])
    )
  ]
}

const describe = (where: string, error: Failure | undefined): string => {
  const message = shorten(withoutStacks(String(error?.message ?? error)).replaceAll(/\s+/g, " "))
  const frame = error?.stacks?.[0]
  const position = frame === undefined ? [] : [`at ${relative(root, frame.file)}:${frame.line}`]
  return [where, message, ...differencesOf(error?.diff ?? ""), ...position].join("\n    ")
}

/** The message of a comparison cuts its values short: "expected [ …(20) ] to deeply equal [ …(20) ]". */
const differencesOf = (diff: string): ReadonlyArray<string> => {
  const changed = stripVTControlCharacters(diff).split("\n").filter((line) => /^[-+] /.test(line))
  return changed.length === 0 ? [] : shorten(changed.join("\n")).split("\n")
}

/** The stack of a process that has died would take the place of its error. */
const withoutStacks = (message: string): string => stripVTControlCharacters(message).replaceAll(/^ {4,}at .*$/gm, "")

/** A message often has the output of a program, whose cause stands at the end. */
const shorten = (message: string): string =>
  message.length <= messageCharactersMax
    ? message
    : `${message.slice(0, messageCharactersMax / 4)} … ${message.slice(-messageCharactersMax * 3 / 4)}`
