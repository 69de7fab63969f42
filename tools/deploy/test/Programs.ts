/** Runs the programs of other projects that check our files. */
import { spawnSync } from "node:child_process"
import { assert } from "vitest"

/** Runs a program in `tools/deploy`, and returns all that it has printed. Fails unless the exit code is 0. */
export const output = (program: string, ...args: ReadonlyArray<string>): string => {
  const { status, stderr, stdout } = spawnSync(program, args, { cwd: `${import.meta.dirname}/..`, encoding: "utf8" })
  assert.strictEqual(status, 0, stdout + stderr)
  return stdout + stderr
}
