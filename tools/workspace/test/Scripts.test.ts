import { assert, describe, it } from "@effect/vitest"
import { execFileSync } from "node:child_process"
import { existsSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { basename, dirname, join } from "node:path"
import { onTestFinished } from "vitest"
import * as Clean from "../src/Clean.ts"

const root = join(import.meta.dirname, "../../..")
const { tasks }: { tasks: Record<string, { commands: Array<Array<string>> }> } = await import(
  join(root, "tools/workspace/tasks.mjs")
)

const temporary = (): string => {
  const directory = mkdtempSync(join(tmpdir(), "dkv-scripts-"))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  return directory
}

const run = (command: string, args: ReadonlyArray<string>): string =>
  execFileSync(join(root, "node_modules/.bin", command), args, { cwd: root, encoding: "utf8", stdio: "pipe" })

describe("the npm scripts", () => {
  it("001.20: exist for each job, and name programs that exist", () => {
    const { scripts } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"))
    for (const name of ["build", "unit", "integration", "check", "fix", "protos", "certs", "clean"]) {
      assert.strictEqual(scripts[name], `node tools/workspace/bootstrap.mjs ${name}`)
      for (const [command, first] of tasks[name]!.commands) {
        const program = command === "node" ? first! : `node_modules/.bin/${command}`
        assert.isTrue(existsSync(join(root, program)), program)
      }
    }
  })

  it("001.20: unit and integration divide all tests between them", () => {
    const projects = ["unit", "integration"].flatMap((name): Array<string> => {
      const selection = tasks[name]!.commands[0]!.filter((word) => /^--(projects|exclude)=/.test(word))
      return JSON.parse(run("nx", ["show", "projects", "--json", "--with-target=test", ...selection]))
    })
    assert.sameMembers(
      projects,
      globSync("{apps,libs,tools}/*/test", { cwd: root }).map((path) => `@dkv/${basename(dirname(path))}`)
    )
  })

  it("test:long has the projects with files that npm test leaves out", () => {
    const files = globSync("{apps,libs,tools}/*/test/**/*.long.test.ts", { cwd: root })
    assert.isNotEmpty(files)
    assert.sameMembers(
      JSON.parse(run("nx", ["show", "projects", "--json", "--with-target=test-long"])),
      [...new Set(files.map((path) => `@dkv/${path.split("/")[1]}`))]
    )
  })

  it("the types of tests are checked after the build of all that they use, which is also their input", () => {
    const { implicitDependencies, targets } = JSON.parse(run("nx", ["show", "project", "@dkv/transport", "--json"]))
    const projects = ["@dkv/testkit"]
    assert.deepStrictEqual(implicitDependencies, ["!@dkv/testkit"])
    assert.deepInclude(targets.typecheck.dependsOn, { target: "build", projects })
    for (const { inputs } of [targets.test, targets.typecheck]) {
      assert.includeDeepMembers(inputs, [
        { input: "production", projects },
        { input: "production", projects, dependencies: true }
      ])
    }
  })

  it("001.20: certs makes the certificates of three members and a user", () => {
    const directory = temporary()
    run("node", ["tools/workspace/bootstrap.mjs", "certs", "--dir", directory])
    assert.sameMembers(
      [...new Set(globSync("*/*.key", { cwd: directory }).map(dirname))],
      ["dkv-0", "dkv-1", "dkv-2", "root"]
    )
  })

  it("001.20: clean removes outputs, and keeps data, keys and settings", () => {
    const directory = temporary()
    const kept = [
      ".data/certs/ca.key",
      ".data/dist/log",
      "data/log",
      "certs/ca.key",
      ".env",
      "libs/kv/src/Kv.ts",
      "dist/bin/dkv.cjs"
    ]
    const files = [...kept, ".nx/cache/a", "dist/kv/Kv.js", "dist/bin/programs/dkv.cjs", "libs/kv/dist/Kv.js"]
    for (const file of files) {
      mkdirSync(dirname(join(directory, file)), { recursive: true })
      writeFileSync(join(directory, file), "")
    }
    Clean.clean(directory)
    assert.deepStrictEqual(files.filter((file) => existsSync(join(directory, file))), kept)
  })
})
