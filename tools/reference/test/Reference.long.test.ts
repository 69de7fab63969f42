import { execFileSync } from "node:child_process"
import { globSync, mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { expect, it } from "vitest"

const stored = join(import.meta.dirname, "../../../docs")

const pagesIn = (cwd: string): ReadonlyArray<string> =>
  globSync(["llms.txt", "reference/{dkv,dkvctl}.md", "reference/{dkv,dkvctl,typescript}/*.md"], { cwd }).sort()

const commandPages = pagesIn(stored).filter((page) => page.startsWith("reference/dkv"))

it.for(commandPages)("no flag in %s names its default twice", (page) => {
  expect(readFileSync(join(stored, page), "utf8").match(/.*default: .*\(default: .*/gi)).toBeNull()
})

it.for(commandPages)("%s has at most 500 lines", (page) => {
  expect(readFileSync(join(stored, page), "utf8").split("\n").length).toBeLessThanOrEqual(500)
})

it("the generated pages match the code", { timeout: 300_000 }, ({ onTestFinished }) => {
  const fresh = mkdtempSync(join(tmpdir(), "dkv-reference-"))
  onTestFinished(() => rmSync(fresh, { recursive: true }))
  execFileSync(process.execPath, [join(import.meta.dirname, "../src/main.ts"), fresh])

  const advice = "run `npm run reference`"
  expect(pagesIn(stored), advice).toEqual(pagesIn(fresh))
  for (const page of pagesIn(fresh)) {
    expect(readFileSync(join(stored, page), "utf8"), `${page}: ${advice}`).toBe(readFileSync(join(fresh, page), "utf8"))
  }
})
