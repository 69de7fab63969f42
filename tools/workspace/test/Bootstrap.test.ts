import { assert, describe, it } from "@effect/vitest"
import { spawnSync } from "node:child_process"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import { fileURLToPath, pathToFileURL } from "node:url"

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

  it("an unknown task prints the usage", () => {
    const result = spawnSync(process.execPath, [join(tool, "bootstrap.mjs"), "toString"], { encoding: "utf8" })
    assert.strictEqual(result.status, 2)
    assert.match(result.stderr, /^usage: npm run start\|test\|test-package\|check/)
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

  it("the times of the projects are listed, the longest first, with what did not simply pass", () => {
    const task = (project: string, dur: number, status: string) => ({
      ph: "X",
      dur,
      args: { target: { project }, status }
    })
    const events = [{ ph: "M" }, task("a", 2e6, "success"), task("b", 61.4e6, "failure"), task("c", 0, "local-cache")]
    const { stdout } = evaluate(`
      const { format, timesOf } = await import("./TestTimes.mjs")
      console.log(JSON.stringify(format(timesOf(${JSON.stringify(events)}))))
    `)
    assert.strictEqual(JSON.parse(stdout), "   61 s  b (failure)\n    2 s  a\n    0 s  c (local-cache)")
  })

  it("failed tests, suites and files are listed again with position and reason, and skipped ones with theirs", () => {
    const directory = mkdtempSync(join(tmpdir(), "dkv-failed-tests-"))
    try {
      const reporter = pathToFileURL(join(tool, "FailedTests.mjs")).href
      const vitest = import.meta.resolve("vitest")
      const failures = join(directory, "failures.txt")
      writeFileSync(
        join(directory, "vitest.config.mjs"),
        `
        import FailedTests from ${JSON.stringify(reporter)}
        export default { test: { reporters: [new FailedTests({ path: ${JSON.stringify(failures)} })] } }
        `
      )
      writeFileSync(
        join(directory, "some.test.js"),
        `
        import { afterAll, describe, expect, it } from ${JSON.stringify(vitest)}
        it("holds", () => {})
        for (const name of ["one", "two"]) it(name, ({ skip }) => skip("needs a program"))
        describe("a suite", () => {
          it("does not hold", () => expect(1).toBe(2))
          afterAll(() => { throw new Error("left open") })
        })
        `
      )
      writeFileSync(join(directory, "broken.test.js"), "throw new Error('does not load')")
      const { status } = spawnSync(
        join(dirname(dirname(tool)), "node_modules", ".bin", "vitest"),
        ["run", "--config", "vitest.config.mjs"],
        { cwd: directory, encoding: "utf8" }
      )
      const text = readFileSync(failures, "utf8")
      assert.match(readFileSync(join(directory, "skipped-tests.txt"), "utf8"), /^ .*some\.test\.js: needs a program\n$/)
      assert.strictEqual(status, 1)
      assert.match(text, /some\.test\.js: a suite > does not hold\n {4}expected 1 to be 2.*\n {4}at .*some\.test\.js:6/)
      assert.match(text, /some\.test\.js: a suite\n {4}left open/)
      assert.match(text, /broken\.test\.js\n {4}does not load/)
      assert.notMatch(text, /holds/)
    } finally {
      rmSync(directory, { recursive: true, force: true })
    }
  })
})
