/** The script of a project, for the release that a variable names. */
// @effect-diagnostics processEnv:off globalTimers:off
import { checkDeploy } from "../../src/promise.ts"
import { release } from "./Releases.ts"

// As a pool of connections does, this would keep the process alive.
setInterval(() => {}, 1000)

await checkDeploy(release(process.env.RELEASE!, process.env.STEPS_LOG!).program)
