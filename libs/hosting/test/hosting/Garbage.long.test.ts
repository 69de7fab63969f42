/** See "Garbage" in `docs/internals/architecture.md`. */
// @effect-diagnostics asyncFunction:off
import * as FreePorts from "@dkv/testing/FreePorts"
import { Effect } from "effect"
import { execFileSync } from "node:child_process"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { expect, it } from "vitest"

it("a run and a call leave little in the old generation", async ({ onTestFinished }) => {
  const cwd = mkdtempSync(join(tmpdir(), "dkv-garbage-"))
  onTestFinished(() => rmSync(cwd, { recursive: true }))
  const [port] = await Effect.runPromise(FreePorts.take(1))
  const args = [
    "--expose-gc",
    "--min-semi-space-size=64",
    join(import.meta.dirname, "garbage.ts"),
    JSON.stringify({ port })
  ]
  const { call, run } = JSON.parse(execFileSync(process.execPath, args, { cwd, encoding: "utf8" }).split("\n").at(-1)!)
  expect(run).toBeLessThan(16_000)
  expect(call).toBeLessThan(4000)
})
