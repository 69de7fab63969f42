/** Installed packages that draw random values. The release tells a package by the path of its file. */
import * as Fs from "node:fs"
import { createRequire } from "node:module"
import * as Os from "node:os"
import * as Path from "node:path"

const install = <Exports>(name: string, code: string): Exports => {
  const folder = Fs.mkdtempSync(Path.join(Os.tmpdir(), "dkv-packages-"))
  Fs.mkdirSync(Path.join(folder, "node_modules", name), { recursive: true })
  Fs.writeFileSync(Path.join(folder, "node_modules", name, "index.js"), code)
  const loaded = createRequire(Path.join(folder, "program.js"))(name)
  Fs.rmSync(folder, { recursive: true })
  return loaded
}

/** `v4()` of the package `uuid` only passes the call on like this. Its draws count as those of its caller. */
export const uuid = install<{ readonly v4: () => string }>("uuid", "exports.v4 = () => crypto.randomUUID()")

/** Any other package has sequences of its own. */
export const tracer = install<{ readonly id: () => string }>(
  "tracer",
  "exports.id = () => `${Math.random()} ${crypto.randomUUID()}`"
)
