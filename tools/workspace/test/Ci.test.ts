/** Runs `.ci/run` with an `npm` that only notes its arguments. It finds no `apt-get`, so it installs nothing. */
import { assert, describe, it, onTestFinished } from "@effect/vitest"
import { execFileSync, spawnSync } from "node:child_process"
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

interface Ran {
  readonly status: number | null
  readonly commands: ReadonlyArray<string>
  readonly lastLine: string
}

/** Bash counts `SECONDS` from the value in its environment. */
const run = (args: ReadonlyArray<string>, variables: { SECONDS?: string; FAILING?: string } = {}): Ran => {
  const folder = mkdtempSync(join(tmpdir(), "dkv-ci-"))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const script = join(folder, ".ci", "run")
  cpSync(join(import.meta.dirname, "../../../.ci/run"), script)
  for (const name of ["bash", "dirname", "grep", "mktemp", "rm", "uname"]) {
    symlinkSync(execFileSync("sh", ["-c", `command -v ${name}`], { encoding: "utf8" }).trim(), join(folder, name))
  }
  const npm = `#!/bin/sh\nshift 2\necho "$*" >>commands\n[ "$1" != "$FAILING" ]\n`
  writeFileSync(join(folder, "npm"), npm, { mode: 0o755 })
  const { status, stdout } = spawnSync(script, args, { env: { PATH: folder, ...variables }, encoding: "utf8" })
  const commands = readFileSync(join(folder, "commands"), "utf8").trimEnd().split("\n")
  return { status, commands, lastLine: stdout.trimEnd().split("\n").at(-1)! }
}

describe(".ci/run", () => {
  it("tries an upgrade and the tarball also when its time is over, and names each group that it has left out", () => {
    const { commands, lastLine, status } = run([], { SECONDS: "3000" })
    assert.strictEqual(commands.at(-1), "test-package -- upgrade tarball")
    assert.match(lastLine, /^== passed; not run .*package.*simulator.*real processes.*console/)
    assert.strictEqual(status, 0)
  })

  it("leaves out only installers and the move to TLS while it has time, and goes on after a failure", () => {
    const { commands, lastLine, status } = run([], { FAILING: "check" })
    assert.include(commands, "test:long -- --projects=installation --except=installers,secure")
    assert.lengthOf(commands, 7)
    assert.strictEqual(lastLine, "== failed; not run without --all: further installers, a move to TLS")
    assert.strictEqual(status, 1)
  })

  it("runs all with --all, however long that takes", () => {
    const { commands, lastLine } = run(["--all"], { SECONDS: "3000" })
    assert.include(commands, "test:long -- --projects=installation")
    assert.lengthOf(commands, 7)
    assert.strictEqual(lastLine, "== passed; all was run")
  })
})
