import { assert, describe, it } from "@effect/vitest"
import { spawn, spawnSync } from "node:child_process"
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { createRequire } from "node:module"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import { fileURLToPath } from "node:url"

const tool = dirname(dirname(fileURLToPath(import.meta.url)))
const workspace = dirname(dirname(tool))
const { isSupported, oldestNode } = createRequire(import.meta.url)("../start.cjs")

/** Simulates a Node before 22.15, which cannot replace its process. */
const older = ["--import", "data:text/javascript,delete process.execve"]

const program = `
process.on("SIGTERM", () => process.exit(7))
console.log([process.pid, process.version, process.env.UV_THREADPOOL_SIZE, process.argv.slice(2).join("|")].join(" "))
if (process.argv[2] === "wait") setInterval(() => {}, 1000)
else process.exit(Number(process.argv[2]))
`

/** Makes a clone in which `program` is the source of both commands. */
const withClone = async <A>(use: (folder: string) => Promise<A>): Promise<A> => {
  const folder = mkdtempSync(join(tmpdir(), "dkv-command-"))
  try {
    mkdirSync(join(folder, "tools", "workspace"), { recursive: true })
    for (const name of ["command.mjs", "programs.mjs", "start.cjs"]) {
      cpSync(join(tool, name), join(folder, "tools", "workspace", name))
    }
    for (const app of ["node", "ctl"]) {
      cpSync(join(workspace, "apps", app, "bin"), join(folder, "apps", app, "bin"), { recursive: true })
      mkdirSync(join(folder, "apps", app, "src"))
      writeFileSync(join(folder, "apps", app, "src", "main.ts"), program)
    }
    symlinkSync(join(workspace, "node_modules"), join(folder, "node_modules"))
    return await use(folder)
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

const run = async (command: string, args: ReadonlyArray<string>) => {
  const { UV_THREADPOOL_SIZE: _, ...others } = process.env
  const env = { ...others, NODE_DISABLE_COMPILE_CACHE: "1" }
  const child = spawn(command, args, { env, stdio: ["ignore", "pipe", "inherit"] })
  let output = ""
  child.stdout.on("data", (data) => {
    output += data
    if (args.at(-1) === "wait" && output.includes("\n")) child.kill("SIGTERM")
  })
  const code = await new Promise((resolve) => child.on("close", resolve))
  const [pid, version, threads, given] = output.trim().split(" ")
  return { code, version, threads, given, sameProcess: Number(pid) === child.pid }
}

describe("commands of a clone", () => {
  for (const [app, name] of [["node", "dkv"], ["ctl", "dkvctl"]] as const) {
    it(`${name} passes on its arguments and exit code, and leaves no second process`, () =>
      withClone(async (folder) => {
        const { threads: _, ...rest } = await run(join(folder, "apps", app, "bin", name), ["3", "--flag=a=b"])
        assert.deepStrictEqual(rest, { code: 3, version: process.version, given: "3|--flag=a=b", sameProcess: true })
      }))

    it(`${name} runs the current sources, even if it cannot write a bundle`, () =>
      withClone(async (folder) => {
        const launcher = join(folder, "apps", app, "bin", `${name}.mjs`)
        const source = join(folder, "apps", app, "src", "main.ts")
        assert.strictEqual((await run(process.execPath, [launcher, "3"])).code, 3)
        writeFileSync(source, program.replace("Number(process.argv[2])", "5"))
        assert.strictEqual((await run(process.execPath, [launcher, "3"])).code, 5)
        // Removes the bundler, as `npm install --omit=dev` does.
        rmSync(join(folder, "node_modules"))
        writeFileSync(source, program.replace("Number(process.argv[2])", "6"))
        assert.strictEqual((await run(process.execPath, [launcher, "3"])).code, 6)
      }))
  }

  it("dkvctl stores compiled code in the home of the user, and does not create a missing home", () =>
    withClone(async (folder) => {
      const call = (home: string) =>
        spawnSync(join(folder, "apps", "ctl", "bin", "dkvctl"), ["0"], {
          env: { PATH: process.env.PATH, HOME: join(folder, home) }
        }).status
      assert.strictEqual(call("missing"), 0)
      assert.isFalse(existsSync(join(folder, "missing")))
      mkdirSync(join(folder, "home"))
      assert.strictEqual(call("home"), 0)
      assert.isTrue(existsSync(join(folder, "home", ".cache", "dkv")))
    }))

  it("dkvctl loads TLS only if a call needs it", () => {
    const loaded = `data:text/javascript,process.on("exit",()=>console.log(process.moduleLoadList.join()))`
    const launcher = join(workspace, "apps", "ctl", "bin", "dkvctl.mjs")
    const { stdout } = spawnSync(process.execPath, ["--import", loaded, launcher, "--version"], {
      encoding: "utf8",
      env: { PATH: process.env.PATH, NO_COLOR: "1" }
    })
    assert.match(stdout, /^dkvctl v.*\n.*NativeModule fs/)
    assert.notMatch(stdout, /NativeModule (?:tls|crypto|child_process)\b/)
  })

  it("dkv passes on arguments, exit code and SIGTERM with an older Node", () =>
    withClone(async (folder) => {
      const launcher = join(folder, "apps", "node", "bin", "dkv.mjs")
      const ended = await run(process.execPath, [...older, launcher, "4"])
      assert.deepStrictEqual([ended.code, ended.sameProcess], [4, false])
      const stopped = await run(process.execPath, [...older, launcher, "wait"])
      assert.deepStrictEqual([stopped.code, stopped.sameProcess], [7, false])
    }))

  const library =
    `Object.assign(new Error("libatomic.so.1: cannot open shared object file"), { code: "ERR_DLOPEN_FAILED" })`
  const native: ReadonlyArray<readonly [what: string, error: string, expected: RegExp]> = [
    [
      "a missing system library",
      library,
      /RocksDB needs the system library libatomic\.so\.1.*apt-get install libatomic1/
    ],
    [
      "a missing system library, reported as a cause",
      `Object.assign(new Error("Cannot load addon 'file:///a.node'", { cause: ${library} }), { code: "CANNOT_LOAD" })`,
      /RocksDB needs the system library libatomic\.so\.1/
    ],
    ["packages of another system", `new Error("Cannot find addon '.' imported from 'a'")`, /install again on this/],
    ["missing optional packages", `new Error("Cannot find native binding. npm has a bug")`, /install again on this/]
  ]
  for (const [what, error, expected] of native) {
    it(`dkv says in one line what to do about ${what}`, () =>
      withClone(async (folder) => {
        writeFileSync(join(folder, "apps", "node", "src", "main.ts"), `throw ${error}`)
        const { status, stderr } = spawnSync(join(folder, "apps", "node", "bin", "dkv"), { encoding: "utf8" })
        assert.strictEqual(status, 1)
        assert.match(stderr, /^dkv: .*\n$/)
        assert.match(stderr, expected)
      }))
  }

  it("dkv has enough threads for its log, RocksDB and name lookups", () =>
    withClone(async (folder) => {
      assert.strictEqual((await run(join(folder, "apps", "node", "bin", "dkv"), ["0"])).threads, "8")
    }))
})

describe("the oldest Node", () => {
  it("is the same for the commands, the manifest and the README", () => {
    const { engines } = JSON.parse(readFileSync(join(workspace, "package.json"), "utf8"))
    assert.strictEqual(oldestNode, /[\d.]+/.exec(engines.node)![0])
    const readme = readFileSync(join(workspace, "README.md"), "utf8")
    assert.deepStrictEqual(readme.match(/Node \d+\.\d+/g), [`Node ${oldestNode.replace(/\.0$/, "")}`])
  })

  it("is compared as a number", () => {
    const versions = ["20.20.2", "22.9.0", "22.21.9", "22.22.0", "22.100.0", "23.0.0", "100.0.0"]
    assert.deepStrictEqual(versions.map(isSupported), [false, false, false, true, true, true, true])
  })
})
