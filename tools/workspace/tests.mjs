/** Runs nx with the given arguments, and then lists the slowest, the skipped and the failed tests. */
import { existsSync, globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { availableParallelism } from "node:os"
import { join } from "node:path"
import { root } from "./install.mjs"
import { reportsFolder } from "./plugin.mjs"
import { run } from "./run.mjs"
import * as Summary from "./src/report/Summary.ts"

const folder = join(root, reportsFolder)
const read = (name) => JSON.parse(readFileSync(join(folder, name), "utf8"))

rmSync(folder, { recursive: true, force: true })
mkdirSync(folder, { recursive: true })
process.env.NX_PROFILE = join(reportsFolder, "profile")
// Tests of processes often wait, so one more task than cores keeps them all busy.
process.env.NX_PARALLEL ??= String(Math.min(availableParallelism() + 1, 8))
process.env.NX_DEFAULT_OUTPUT_STYLE ??= "static-failures-only"
process.exitCode = await run("nx", process.argv.slice(2), { cwd: root, replace: false })
if (existsSync(join(folder, "profile"))) {
  const summary = Summary.render(read("profile"), globSync("*.json", { cwd: folder }).sort().map(read))
  console.log(summary)
  writeFileSync(join(folder, "summary"), `${summary}\n`)
}
