/**
 * npm runs this file after `npm install` in a clone, and before it packs the package: for `npm pack`, `npm publish`,
 * and each install of dkv from a git repository. In a clone it bundles only the two programs and the console. For a package it also
 * compiles the libraries, which takes longer.
 */
import { spawnSync } from "node:child_process"
import { join } from "node:path"
import { markInstalled, root } from "./install.mjs"
import { bundleConsole, copyLaunchers, program } from "./programs.mjs"
import { progress } from "./progress.mjs"

/**
 * npm sets the first variable when it packs. It also sets the second one when it only links to this clone, as `npx
 * dkvctl` does here. Other package managers run `prepare` only for packages from git.
 */
const isPacking = !(process.env.npm_config_user_agent ?? "").startsWith("npm/") ||
  (process.env.npm_package_resolved !== undefined && process.env.npm_package_dev === undefined)

/** npm installs no dependencies of a git repository for a global install (npm/cli issue 8440). */
const advice = process.env.npm_config_global === "true"
  ? "npm cannot install dkv globally from git. Run `npm pack git+URL`, and install the file that it writes"
  : "Run `npm install` first"

copyLaunchers()
for (const name of ["dkv", "dkvctl"]) {
  if (isPacking) progress(`bundling ${name}`)
  if ((await program(name)) !== undefined) continue
  if (isPacking) throw new Error(`${name} cannot be bundled: rolldown, a development dependency, is missing. ${advice}`)
  console.error(`${name} starts slowly in this clone: rolldown, a development dependency, is not installed`)
}
await bundleConsole()
if (isPacking) {
  progress("compiling the libraries, which can take a minute")
  const result = spawnSync(process.execPath, [join(root, "tools", "workspace", "src", "main.ts"), "package"], {
    cwd: root,
    stdio: "inherit"
  })
  if (result.error !== undefined) throw result.error
  process.exitCode = result.status ?? 1
  if (result.status === 0) progress("the package is built")
} else {
  markInstalled()
}
