import { assert, describe, it } from "@effect/vitest"
import { spawnSync } from "node:child_process"
import { dirname, join } from "node:path"
import { fileURLToPath } from "node:url"

const tool = dirname(dirname(fileURLToPath(import.meta.url)))

/** Runs a module of the bootstrap as plain JavaScript in a separate process, as the npm scripts do. */
const evaluate = (code: string) => {
  const { status, stderr, stdout } = spawnSync(process.execPath, ["--input-type=module", "--eval", code], {
    cwd: tool,
    encoding: "utf8"
  })
  return { status, stderr, stdout: stdout.trim() }
}

describe("bootstrap", () => {
  it("the exit code of a command is returned, and a signal is 128 plus its number", () => {
    const code = (script: string) =>
      evaluate(`
        const { run } = await import("./run.mjs")
        console.log(String(await run("node", ["--eval", ${JSON.stringify(script)}], { cwd: ".", replace: false })))
      `).stdout
    assert.strictEqual(code("process.exit(3)"), "3")
    assert.strictEqual(code("process.kill(process.pid, 'SIGKILL')"), "137")
    assert.strictEqual(code("undefined"), "0")
  })

  it("a command that replaces the bootstrap returns its exit code and has the pinned Node first on its PATH", () => {
    const result = evaluate(`
      const { run } = await import("./run.mjs")
      await run("node", ["--eval", "console.log(process.env.PATH.split(':')[0]); process.exit(4)"], { cwd: ".", replace: true })
    `)
    assert.strictEqual(result.status, 4)
    assert.strictEqual(result.stdout, join(dirname(dirname(tool)), "node_modules", ".bin"))
  })

  it("a missing command prints the usage", () => {
    const result = spawnSync(process.execPath, [join(tool, "bootstrap.mjs"), "--native"], { encoding: "utf8" })
    assert.strictEqual(result.status, 2)
    assert.match(result.stderr, /^usage: .*COMMAND/)
  })

  it("a missing system library gives one line with the package to install", () => {
    const { stdout } = evaluate(`
      const { advice } = (await import("./start.cjs")).default
      console.log(advice("Error: libatomic.so.1: cannot open shared object file: No such file or directory\\n    at Module"))
      console.log(advice("x\\nError: wrong ELF class\\n    at Module"))
    `)
    const [missing, other] = stdout.split("\n")
    assert.match(missing!, /needs the system library libatomic\.so\.1.*sudo apt-get install libatomic1/)
    assert.match(other!, /RocksDB cannot be loaded on this machine \(Error: wrong ELF class\)/)
  })

  it("a system library that is too old is named, with the version that it lacks", () => {
    const error =
      "Error: /lib64/libstdc++.so.6: version `GLIBCXX_3.4.30' not found (required by /a/rocksdb-native.node)"
    const { stdout } = evaluate(`console.log((await import("./start.cjs")).default.advice(${JSON.stringify(error)}))`)
    assert.match(
      stdout,
      /^RocksDB needs GLIBCXX_3\.4\.30, but the system library \/lib64\/libstdc\+\+\.so\.6 is too old.*GCC 12/
    )
  })
})
