/** The tables of `Rules.md` and `Bugs.md` name only files, tests and planted bugs that exist. */
import { assert, describe, it } from "@effect/vitest"
import * as Fs from "node:fs"
import * as Path from "node:path"

const root = Path.join(import.meta.dirname, "../../../..")
const libraries = Path.join(root, "libs")

/** Returns the cells of the rows that have this number of columns, without the table head. */
const rowsOf = (page: string, columns: number): ReadonlyArray<ReadonlyArray<string>> => {
  const text = Fs.readFileSync(Path.join(import.meta.dirname, page), "utf8")
  return text.split("\n")
    .filter((line) => /^\| \d/.test(line))
    .map((line) => line.split("|").slice(1, -1).map((cell) => cell.trim()))
    .filter((cells) => cells.length === columns)
}

const unquoted = (cell: string): string => cell.replaceAll("`", "")

/** Matches the names of tests that are not skipped. */
const tests = /\bit(?:\.effect|\.live)?\(\s*(?:"((?:[^"\\]|\\.)*)"|`([^`]*)`)/g

/** Returns whether the file has a test with this name. Placeholders in a name match anything. */
const isTest = (file: string, name: string): boolean => {
  const source = Fs.readFileSync(Path.join(root, file), "utf8")
  if (/\bdescribe\.(?:skip|todo)\b/.test(source)) return false
  const literals = [...source.matchAll(tests)]
  return literals.some(([, plain, template]) => plain === name || (template !== undefined && fits(template, name)))
}

const fits = (template: string, name: string): boolean => {
  const parts = template.split(/\$\{[^}]*\}/).map((part) => part.replace(/[.*+?^${}()|[\]\\]/g, "\\$&"))
  return new RegExp(`^${parts.join(".+")}$`).test(name)
}

const numbersIn = (rows: ReadonlyArray<ReadonlyArray<string>>) => [...new Set(rows.map(([number]) => Number(number)))]

describe("the tables of known rules and bugs", () => {
  it("have all rules that are easily missed, and each row has an existing test", () => {
    const rows = rowsOf("Rules.md", 4)
    assert.deepStrictEqual(numbersIn(rows), Array.from({ length: 22 }, (_, at) => at + 1))
    for (const [, , file, name] of rows) assert.isTrue(isTest(unquoted(file!), name!), `${file}: ${name}`)
  })

  it("have existing tests for historic bugs", () => {
    const rows = rowsOf("Bugs.md", 5)
    assert.includeMembers(
      numbersIn(rows),
      [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 17, 18, 19, 20, 21, 22, 27, 28, 29, 32, 33, 34, 35]
    )
    for (const [, , file, name] of rows) assert.isTrue(isTest(unquoted(file!), name!), `${file}: ${name}`)
  })

  it("name functions that exist", () => {
    const sources = Fs.readdirSync(libraries, { recursive: true, encoding: "utf8" })
      .filter((path) => /^\w+\/src\/.*\.ts$/.test(path))
    for (const [, , , , cause] of rowsOf("Bugs.md", 5)) {
      for (const [, module, name] of cause!.matchAll(/`([A-Z]\w+)\.(\w+)`/g)) {
        const files = sources.filter((path) => path.endsWith(`/${module}.ts`))
        const texts = files.map((path) => Fs.readFileSync(Path.join(libraries, path), "utf8"))
        assert.isTrue(texts.some((text) => new RegExp(`\\b${name}\\b`).test(text)), `${module}.${name}`)
      }
    }
  })

  it("have existing names of planted bugs", () => {
    const planted = Fs.readFileSync(Path.join(root, "tools/simulator/src/Planted.ts"), "utf8")
    const rows = rowsOf("Bugs.md", 3)
    assert.deepStrictEqual(numbersIn(rows), [23, 24, 25, 26])
    for (const [, , names] of rows) {
      for (const name of names!.split("; ").map(unquoted)) assert.include(planted, `name: "${name}"`)
    }
  })
})
