/** The build and the native packages work on the systems that the manual names. */
import { spawnSync } from "node:child_process"
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import { assert, it, onTestFinished } from "vitest"
import * as Lockfile from "../src/Lockfile.ts"

const tool = join(import.meta.dirname, "..")
const workspace = join(tool, "..", "..")

it("a lock file without a native package of a named system is a problem", () => {
  const { packages } = JSON.parse(readFileSync(join(workspace, "package-lock.json"), "utf8"))
  const without = (name: string) => {
    const { [`node_modules/${name}`]: removed, ...others } = packages
    assert.isDefined(removed, name)
    return Lockfile.check({ packages: others }).map(({ message }) => message.split(" ")[0])
  }
  for (const name of ["@typescript/typescript-darwin-arm64", "@rolldown/binding-linux-arm64-gnu"]) {
    assert.deepStrictEqual(without(name), [name])
  }
  assert.deepStrictEqual(without("@rolldown/binding-win32-x64-msvc"), [])
})

it("TypeScript runs on a system for which @effect/tsgo has no compiler installed", () => {
  const folder = mkdtempSync(join(tmpdir(), "dkv-tsc-"))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  mkdirSync(join(folder, "node_modules"))
  symlinkSync(join(workspace, "node_modules", "typescript"), join(folder, "node_modules", "typescript"))
  cpSync(join(tool, "tsc.mjs"), join(folder, "tsc.mjs"))
  const { status, stderr, stdout } = spawnSync(process.execPath, [join(folder, "tsc.mjs"), "--version"], {
    encoding: "utf8",
    env: {}
  })
  assert.strictEqual(status, 0, stderr)
  assert.match(stdout, /^Version [\d.]+\n$/)
  assert.include(stderr, "without the Effect diagnostics")
})

it("the native packages need no newer libraries of Linux than the manual names", () => {
  for (const [prefix, newest] of [["GLIBC_2", 34], ["GLIBCXX_3\\.4", 30]] as const) {
    const needed = ["x64", "arm64"].flatMap((arch) =>
      ["rocksdb-native", "fs-native-extensions"].flatMap((name) => {
        const file = join(workspace, "node_modules", name, "prebuilds", `linux-${arch}`, `${name}.node`)
        return Array.from(readFileSync(file, "latin1").matchAll(new RegExp(`${prefix}\\.(\\d+)`, "g")), ([, n]) => +n!)
      })
    )
    assert.strictEqual(Math.max(...needed), newest, prefix)
  }
})

it("the progress of npm pack stays out of its output, and is off with --silent", () => {
  const script = `(await import(${JSON.stringify(pathToFileURL(join(tool, "progress.mjs")).href)})).progress("a")`
  const printed = (env: Record<string, string>) => {
    const options = { encoding: "utf8", env } as const
    const { stderr, stdout } = spawnSync(process.execPath, ["--input-type=module", "--eval", script], options)
    return [stdout, stderr]
  }
  assert.deepStrictEqual(printed({}), ["", "dkv: a\n"])
  assert.deepStrictEqual(printed({ npm_config_loglevel: "silent" }), ["", ""])
})
