import { assert, describe, it } from "@effect/vitest"
import { readFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { fileURLToPath } from "node:url"
import * as Boundaries from "../src/Boundaries.ts"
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
      "../../libs/protocol",
      "../../libs/raft",
      "../../libs/storage",
      "../../libs/telemetry"
    ])
  })

  it("only the tsconfig file of the tests references what only they use", () => {
    const projects = Project.loadAll(workspace)
    const ctl = projects.find((project) => project.root === "apps/ctl")!
    const files = Conventions.wantedFiles(ctl, projects).filter(({ content }) => content.includes("libs/testkit"))
    assert.deepStrictEqual(files.map(({ path }) => path), ["apps/ctl/test/tsconfig.json"])
  })

  it("each listed library may be imported by another project, except the test kit", () => {
    const imported = new Set(Object.values(Boundaries.allowed).flat())
    for (const root of Object.keys(Boundaries.allowed)) {
      const id = root.split("/")[1]!
      if (root.startsWith("libs/") && id !== "testkit") assert.isTrue(imported.has(id), root)
    }
  })

  it("the root has the same Node version as the lock file", () => {
    const lock = JSON.parse(readFileSync(join(workspace, "package-lock.json"), "utf8"))
    assert.strictEqual(process.version, `v${lock.packages["node_modules/node"].version}`)
  })
})
