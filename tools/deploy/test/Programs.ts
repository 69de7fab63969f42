/** Programs of other projects that tests need. `.ci/run` gets them. */
import { spawnSync } from "node:child_process"
import { assert, type TestContext } from "vitest"

/** Skips the test if a program is missing. In CI, the test fails instead. */
export const need = ({ skip }: TestContext, ...programs: ReadonlyArray<string>): void => {
  const missing = programs.filter((program) => spawnSync(program, ["--version"]).error !== undefined)
  if (missing.length === 0) return
  const reason = `needs ${missing.join(" and ")} on the PATH`
  if (process.env.CI === "true") assert.fail(`this test ${reason}`)
  skip(reason)
}

/** Runs a program in `tools/deploy`, and returns all that it has printed. Fails unless the exit code is 0. */
export const output = (program: string, ...args: ReadonlyArray<string>): string => {
  const { status, stderr, stdout } = spawnSync(program, args, { cwd: `${import.meta.dirname}/..`, encoding: "utf8" })
  assert.strictEqual(status, 0, stdout + stderr)
  return stdout + stderr
}
