import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { assert, beforeEach, it, vi } from "vitest"
import { need, type Skippable } from "../src/Programs.ts"

const test: Skippable = { skip: (reason) => assert.fail(`skipped: ${reason}`) }

beforeEach(() => {
  const folder = mkdtempSync(join(tmpdir(), "dkv-programs-"))
  writeFileSync(join(folder, "curl"), "", { mode: 0o755 })
  writeFileSync(join(folder, "h2load"), "", { mode: 0o644 })
  vi.stubEnv("PATH", folder)
  vi.stubEnv("TEST_STRICT", undefined)
  return () => {
    vi.unstubAllEnvs()
    rmSync(folder, { recursive: true })
  }
})

it("a test runs if its programs are on the PATH", () => assert.doesNotThrow(() => need(test, "curl")))

it("a test without its program is skipped, and the reason names the package", () =>
  assert.throws(() => need(test, "curl", "h2load"), /^skipped: needs h2load \(Debian: nghttp2-client\) on the PATH$/))

it("a strict run fails that test", () => {
  vi.stubEnv("TEST_STRICT", "1")
  assert.throws(() => need(test, "etcd"), /^this test needs etcd /)
})
