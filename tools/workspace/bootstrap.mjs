/**
 * The npm scripts of the root run this file. It works with any Node from version 20. It installs missing packages, and
 * then runs a command with the Node version that is pinned as a dev dependency. `--native` first checks that RocksDB loads.
 */
import { install, root } from "./install.mjs"
import { systemLibraries } from "./libraries.mjs"
import { run } from "./run.mjs"

const main = async (words) => {
  const isNative = words[0] === "--native"
  const [command, ...args] = words.slice(isNative ? 1 : 0)
  if (command === undefined) {
    console.error("usage: node tools/workspace/bootstrap.mjs [--native] COMMAND [arguments]")
    return 2
  }
  if (!(await install())) return 1
  const advice = isNative ? systemLibraries() : undefined
  if (advice === undefined) return run(command, args, { cwd: root, replace: true })
  console.error(advice)
  return 1
}

process.exitCode = await main(process.argv.slice(2))
