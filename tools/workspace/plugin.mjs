/**
 * The nx plugin of this workspace. It finds the targets of each project from its files. So a library needs no
 * configuration besides package.json and tsconfig.json:
 *
 * - `build`      compiles `src/` to `dist/` with declarations, and runs the Effect diagnostics
 * - `typecheck`  the same, and checks `test/` and `bench/`
 * - `lint`       oxlint
 * - `test`       the quick tests of `test/`. The named input `readByTests` lists other files that the tests read
 * - `test-long`  the files `*.long.test.ts`, which `test` leaves out
 * - `pack`       a publishable tarball under `dist/` (libraries)
 * - `serve`      runs the program, and restarts it when a source changes (applications)
 *
 * Tests may use projects that depend on theirs. So `devDependencies` are taken out of the project graph, where they
 * would form cycles, and only `test` and `typecheck` depend on them.
 */
import { existsSync, readdirSync, readFileSync } from "node:fs"
import { basename, dirname, join } from "node:path"

const checked = ["test", "bench"]

const vitest = "vitest run --config ../../tools/workspace/vitest.config.mjs --root ."
const long = ".long.test.ts"

/** Each run of vitest writes a report into this folder. */
export const reportsFolder = ".nx/reports"

/** The arguments with which `nx serve` starts an application. Without `--initial-cluster`, a member listens on loopback only. */
const serveArguments = { "apps/node": ["--name=dkv-0", "--data-dir=../../.data/serve"] }

export const createNodesV2 = [
  "{apps,libs,tools}/*/package.json",
  (files, _options, context) => files.map((file) => [file, inferred(dirname(file), context.workspaceRoot)])
]

/** The sources of these projects, and of all that they depend on. */
const sourcesOf = (projects) => [
  { input: "production", projects },
  { input: "production", projects, dependencies: true }
]

const inferred = (root, workspaceRoot) => {
  const has = (path) => existsSync(join(workspaceRoot, root, path))
  const kind = root.split("/")[0]
  const command = (text, more) => ({ command: text, options: { cwd: "{projectRoot}" }, ...more })
  const { devDependencies = {} } = JSON.parse(readFileSync(join(workspaceRoot, root, "package.json"), "utf8"))
  const usedByTests = Object.keys(devDependencies).filter((name) => name.startsWith("@dkv/"))
  const inputs = ["default", "^production", ...usedByTests.length === 0 ? [] : sourcesOf(usedByTests)]
  // Everything that `tsc -b` references is built before, so that no two of them build the same project at once.
  const dependsOn = ["build", "^build", ...usedByTests.length === 0 ? [] : [{ target: "build", projects: usedByTests }]]
  const targets = {}
  if (has("tsconfig.json")) {
    const projects = checked.filter((folder) => has(`${folder}/tsconfig.json`))
    targets.build = command("node ../../tools/workspace/tsc.mjs -b")
    targets.typecheck = command(["node ../../tools/workspace/tsc.mjs -b .", ...projects].join(" "), {
      dependsOn,
      inputs
    })
  } else if (has("test/tsconfig.json")) {
    targets.typecheck = command("node ../../tools/workspace/tsc.mjs -b test", { dependsOn, inputs })
  }
  targets.lint = command("oxlint --config ../../.oxlintrc.json --deny-warnings .")
  const addTests = (name, args) => {
    const report = `${reportsFolder}/${basename(root)}.${name}.json`
    targets[name] = command(`${vitest} ${args}`, {
      options: { cwd: "{projectRoot}", env: { TEST_REPORT: `../../${report}` } },
      inputs: [...inputs, "readByTests", "machine"],
      outputs: [`{workspaceRoot}/${report}`],
      cache: true
    })
  }
  const files = has("test") ? readdirSync(join(workspaceRoot, root, "test"), { recursive: true }) : []
  if (files.some((file) => file.endsWith(".test.ts") && !file.endsWith(long))) {
    addTests("test", `--exclude "**/*${long}"`)
  }
  // Many of these files wait for their processes, so two run at a time on any machine.
  if (files.some((file) => file.endsWith(long))) addTests("test-long", `--maxWorkers 2 ${long}`)
  if (kind === "libs") {
    targets.pack = command("node ../../tools/workspace/src/pack.ts .", { dependsOn: ["build"], cache: false })
  }
  if (kind === "apps" && has("src/main.ts")) {
    const program = ["node --watch --watch-preserve-output src/main.ts", ...(serveArguments[root] ?? [])].join(" ")
    targets.serve = {
      command: program,
      options: { cwd: "{projectRoot}", env: { UV_THREADPOOL_SIZE: "8" } },
      continuous: true,
      cache: false
    }
  }
  return {
    projects: {
      [root]: {
        root,
        name: basename(root),
        projectType: kind === "libs" ? "library" : "application",
        implicitDependencies: usedByTests.map((name) => `!${name}`),
        tags: [`kind:${kind}`],
        targets
      }
    }
  }
}
