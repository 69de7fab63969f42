import { assert, describe, it } from "@effect/vitest"
import { readFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { fileURLToPath } from "node:url"
import * as Conventions from "../src/Conventions.ts"
import * as Project from "../src/Project.ts"

const workspace = dirname(dirname(dirname(dirname(fileURLToPath(import.meta.url)))))

describe("Conventions", () => {
  it("an exact version is accepted and a version range is refused", () => {
    const problems = Conventions.checkVersions("package.json", {
      a: "1.2.3",
      b: "^1.2.3",
      c: "*",
      d: "1.2.3-rc.1",
      e: "1.2"
    })
    assert.deepStrictEqual(problems.map((problem) => problem.message), [
      "b must have an exact version, not ^1.2.3",
      "c must have an exact version, not *",
      "e must have an exact version, not 1.2"
    ])
  })

  it("an unknown file at the top level is refused, except a dot-file", () => {
    assert.deepStrictEqual(Conventions.checkTopLevel([".env", "apps", "notes.txt"]).map((problem) => problem.at), [
      "notes.txt"
    ])
  })

  it("the tsconfig file of a library references the libraries that it depends on", () => {
    const projects = Project.loadAll(workspace)
    const kv = projects.find((project) => project.root === "libs/kv")!
    const wanted = Conventions.wantedFiles(kv, projects).find((file) => file.folder === "src")!
    const { references } = JSON.parse(wanted.content) as { references: ReadonlyArray<{ path: string }> }
    assert.deepStrictEqual(references.map((reference) => reference.path), [
      "../../libs/base",
      "../../libs/protocol",
      "../../libs/raft",
      "../../libs/storage",
      "../../libs/telemetry"
    ])
  })

  it("only the tsconfig file of the tests references what only they use", () => {
    const projects = Project.loadAll(workspace)
    const ctl = projects.find((project) => project.root === "apps/ctl")!
    const files = Conventions.wantedFiles(ctl, projects).filter(({ content }) => content.includes("libs/fixtures"))
    assert.deepStrictEqual(files.map(({ path }) => path), ["apps/ctl/test/tsconfig.json"])
  })

  it("a package that only a tool uses must be a development dependency", () => {
    const tool = Project.load(workspace, "tools", "workspace")
    const manifest = { ...tool.manifest, dependencies: { effect: "4.2.2", vite: "8.4.4" } }
    const problems = Conventions.checkProduction([Project.load(workspace, "libs", "cli"), { ...tool, manifest }])
    assert.deepStrictEqual(problems.map(({ message }) => message), [
      "only developers need vite: move it to devDependencies"
    ])
  })

  it("the root has the same Node version as the lock file", () => {
    const lock = JSON.parse(readFileSync(join(workspace, "package-lock.json"), "utf8"))
    assert.strictEqual(process.version, `v${lock.packages["node_modules/node"].version}`)
  })
})
