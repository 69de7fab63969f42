import { assert, describe, it } from "@effect/vitest"
import { spawnSync } from "node:child_process"
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import { fileURLToPath } from "node:url"
import * as Distribution from "../src/Distribution.ts"
import * as Package from "../src/Package.ts"
import * as Project from "../src/Project.ts"

const workspace = dirname(dirname(dirname(dirname(fileURLToPath(import.meta.url)))))

const run = (command: string, args: ReadonlyArray<string>, cwd: string): string => {
  const result = spawnSync(command, args, { cwd, encoding: "utf8" })
  assert.strictEqual(result.status, 0, `${command} ${args.join(" ")}: ${result.stdout}${result.stderr}`)
  return result.stdout
}

const tsc = join(workspace, "tools", "workspace", "tsc.mjs")

/** Type checks a file as a strict project does, with all declarations that it leads to. */
const typeCheck = (file: string, types: string, cwd: string) =>
  run(
    process.execPath,
    [tsc, "--noEmit", "--strict", "--module", "nodenext", "--target", "es2024", "--types", types, file],
    cwd
  )

/**
 * Calls an actor in the program and through its member. Saves the answers, and the modules that the program has loaded. Its output
 * may have warnings, as of a slow disk.
 */
const counter = `
  import { readFileSync, writeFileSync } from "node:fs"
  import { registerHooks } from "node:module"
  import { createServer } from "node:net"
  const server = await new Promise((done) => createServer().listen(0, "127.0.0.1", function() { done(this) }))
  const { port } = server.address()
  await new Promise((done) => server.close(done))
  const loaded = []
  registerHooks({ load: (url, context, next) => (loaded.push(url), next(url, context)) })
  const { actor, serve } = await import("dkv/actors/promise")
  const Counter = actor("Counter", { initial: 0, calls: { add: async (self) => ++self.state } })
  const app = await serve({ actors: [Counter], expose: [{ actor: Counter, calls: ["add"] }], dataDirectory: "data", port })
  const answers = [await app.call(Counter, "a").add()]
  const headers = { authorization: "Bearer " + readFileSync(process.env.DKV_TOKEN_FILE, "utf8").trim() }
  answers.push(await (await fetch("http://localhost:" + port + "/v1/actors/call/Counter/a/add", { method: "POST", headers })).json())
  await app.close()
  writeFileSync("found.json", JSON.stringify({ answers, loaded }))
`

describe("Package", () => {
  it("entry points for sources become entry points for compiled files", () => {
    assert.deepStrictEqual(
      Package.publishedExports({ ".": "./src/index.ts", "./rocksdb": "./src/rocksdb.ts", "./internal/*": null }),
      {
        ".": { types: "./dist/index.d.ts", default: "./dist/index.js" },
        "./rocksdb": { types: "./dist/rocksdb.d.ts", default: "./dist/rocksdb.js" },
        "./internal/*": null
      }
    )
    assert.throws(() => Package.publishedExports({ ".": "./index.js" }), /must be a file/)
  })

  it("a packed library can be imported and type-checked outside the workspace", () => {
    const outside = mkdtempSync(join(tmpdir(), "dkv-outside-"))
    try {
      run(process.execPath, [tsc, "-b"], join(workspace, "libs", "raft"))
      const [installed] = ["raft", "base", "telemetry"].map((id) => {
        const tarball = Package.pack(join(workspace, "libs", id), workspace, join(outside, "stage", id), outside)
        const folder = join(outside, "node_modules", "@dkv", id)
        run("mkdir", ["-p", folder], outside)
        run("tar", ["-xzf", tarball, "--strip-components=1", "-C", folder], outside)
        return folder
      })
      // A user's installation has effect from the registry. This test uses the one of the workspace.
      symlinkSync(join(workspace, "node_modules", "effect"), join(outside, "node_modules", "effect"))

      const manifest = JSON.parse(readFileSync(join(installed!, "package.json"), "utf8"))
      assert.deepStrictEqual(manifest.exports["."], { types: "./dist/index.d.ts", default: "./dist/index.js" })

      writeFileSync(join(outside, "package.json"), `{ "type": "module" }`)
      writeFileSync(
        join(outside, "main.ts"),
        `import { Configuration, RaftNode } from "@dkv/raft"
const none: Configuration.Configuration = Configuration.empty
console.log(\`\${RaftNode.RaftNode.key} \${none.voters.length}\`)
`
      )
      assert.strictEqual(run(process.execPath, ["main.ts"], outside), "@dkv/raft/RaftNode 0\n")
      typeCheck("main.ts", "", outside)
    } finally {
      rmSync(outside, { recursive: true, force: true })
    }
  })

  it("with the packages that come with dkv, each entry point has types, and an application loads only its part", async () => {
    const outside = mkdtempSync(join(tmpdir(), "dkv-outside-"))
    try {
      const libraries = Distribution.libraries(Project.loadAll(workspace))
      run(process.execPath, [tsc, "-b", ...libraries.map(({ root }) => root)], workspace)
      const modules = join(outside, "node_modules")
      await Distribution.assemble(workspace, libraries, join(modules, "dkv", "dist"))
      cpSync(join(workspace, "package.json"), join(modules, "dkv", "package.json"))
      const { dependencies, exports, peerDependencies } = Distribution.wantedManifest(libraries)
      // `@types/node` comes with `@effect/platform-node`.
      for (const name of [...Object.keys({ ...dependencies, ...peerDependencies }), "@types/node"]) {
        mkdirSync(dirname(join(modules, name)), { recursive: true })
        symlinkSync(join(workspace, "node_modules", name), join(modules, name))
      }
      const entries = Object.keys(exports as object).filter((entry) => !/\*|json/.test(entry))
      assert.include(entries, "./member/node")
      writeFileSync(join(outside, "package.json"), `{ "type": "module" }`)
      writeFileSync(
        join(outside, "main.ts"),
        entries.map((entry, at) => `export * as entry${at} from "dkv/${entry.slice(2)}"\n`).join("")
      )
      typeCheck("main.ts", "node", outside)
      run(process.execPath, ["main.ts"], outside)

      writeFileSync(join(outside, "counter.js"), counter)
      run(process.execPath, ["counter.js"], outside)
      const { answers, loaded } = JSON.parse(readFileSync(join(outside, "found.json"), "utf8"))
      assert.deepStrictEqual(answers, [1, 2])
      const unwanted = /effect\/dist\/([a-z-]+\/)?index\.js|http-api|rocksdb|@bufbuild|dkv\/dist\/raft\/core/
      assert.deepStrictEqual(loaded.filter((url: string) => unwanted.test(url)), [])
    } finally {
      rmSync(outside, { recursive: true, force: true })
    }
  })
})
