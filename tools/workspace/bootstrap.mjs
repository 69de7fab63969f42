/**
 * The npm scripts of the root run this file. It works with any Node from version 20. It installs missing packages, and
 * then runs the task with the Node version that is pinned as a dev dependency.
 *
 *     node tools/workspace/bootstrap.mjs TASK [arguments]
 */
import { failures, forget, skips } from "./FailedTests.mjs"
import { install, root } from "./install.mjs"
import { systemLibraries } from "./libraries.mjs"
import { run } from "./run.mjs"
import { tasks } from "./tasks.mjs"
import { format, profilePath, takeProfile } from "./TestTimes.mjs"

const main = async () => {
  const [name, ...rest] = process.argv.slice(2)
  const task = Object.hasOwn(tasks, name ?? "") ? tasks[name] : undefined
  if (task === undefined) {
    console.error(`usage: npm run ${Object.keys(tasks).join("|")}`)
    return 2
  }
  if (!(await install())) return 1
  if (task.native) {
    const advice = systemLibraries()
    if (advice !== undefined) {
      console.error(advice)
      return 1
    }
  }
  if (task.tests) {
    forget()
    process.env.NX_PROFILE = profilePath
  }
  const times = []
  let code = 0
  for (const [index, [command, ...fixed]] of task.commands.entries()) {
    const last = index === task.commands.length - 1
    const started = performance.now()
    const status = await run(command, [...fixed, ...(last ? task.withDefaults?.(rest) ?? rest : [])], {
      cwd: root,
      replace: last && !task.tests && code === 0
    })
    if (status !== 0 && code === 0) code = status
    if (!task.tests) continue
    const seconds = (performance.now() - started) / 1000
    times.push(...takeProfile() ?? [{ name: fixed.join(" "), seconds, status: status === 0 ? "success" : "failure" }])
  }
  if (task.tests) console.log(`\nTime of each project:\n${format(times)}\n`)
  if (task.tests && skips() !== undefined) console.log(skips())
  if (task.tests && code !== 0) {
    console.error(failures() ?? "No failed test was reported: the output above shows why the run ended.")
  }
  return code
}

process.exitCode = await main()
