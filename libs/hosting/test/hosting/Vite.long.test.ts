/** `serve` as a process of its own, in projects that list the real Vite. */
// @effect-diagnostics asyncFunction:off processEnv:off
import * as FreePorts from "@dkv/testing/FreePorts"
import { Effect } from "effect"
import { execFile } from "node:child_process"
import * as Fs from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import { promisify } from "node:util"
import { expect, it, onTestFinished, vi } from "vitest"

vi.setConfig({ testTimeout: 120_000 })

const program = (port: number): string => `
  import { actor, serve } from "${new URL("../../src/promise.ts", import.meta.url)}"
  const before = JSON.stringify(process.env)
  const options = { actors: [actor("Any", { initial: 0, calls: {} })], dataDirectory: "data", port: ${port} }
  export const app = await serve(options).catch((error) => console.log(error.message))
  if (app !== undefined) console.log(before === JSON.stringify(process.env) ? "started" : "the variables have changed")
  await app?.close()`

/** The program lies in `shop`, and Vite above it, as in a workspace of npm. */
const outputIn = async (files: Record<string, string>): Promise<string> => {
  const root = Fs.mkdtempSync(join(tmpdir(), "dkv-vite-"))
  onTestFinished(() => Fs.rmSync(root, { recursive: true }))
  const cwd = join(root, "shop")
  for (const folder of [cwd, join(root, "node_modules")]) Fs.mkdirSync(folder)
  const vite = dirname(new URL(import.meta.resolve("vite/package.json")).pathname)
  Fs.symlinkSync(vite, join(root, "node_modules", "vite"))
  const [port] = await Effect.runPromise(FreePorts.take(1))
  const all = {
    "package.json": `{"type":"module","devDependencies":{"vite":"*"}}`,
    "main.js": program(port!),
    ...files
  }
  for (const [name, text] of Object.entries(all)) Fs.writeFileSync(join(cwd, name), text)
  const env = { ...process.env, NODE_ENV: undefined, VITEST: undefined }
  return (await promisify(execFile)(process.execPath, ["main.js"], { cwd, env })).stdout.trim()
}

it("a Vite that would hand out the data is found where Node finds it", async () => {
  expect(await outputIn({ "index.html": "" })).toContain("Vite would hand out")
})

it("a configuration that denies the data passes, and runs in another process", async () => {
  const config = `process.env.LOADED = "yes"
    export default { server: { fs: { deny: [__dirname + "/data/**"] } } }`
  expect(await outputIn({ "vite.config.js": config })).toBe("started")
})

it("a configuration that imports the program opens no second store", async () => {
  const config = `import "./main.js"
    export default { server: { fs: { deny: ["**/data/**"] } } }`
  expect(await outputIn({ "vite.config.js": config })).toBe("started")
})

it("a configuration that cannot be loaded is named in the refusal", async () => {
  expect(await outputIn({ "vite.config.js": `throw new Error("no plugin")` })).toMatch(/Vite would.*no plugin/s)
})

it("a folder for production starts, although it lists Vite", async () => {
  expect(await outputIn({})).toBe("started")
})
