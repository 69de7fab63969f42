/** Lists how long the tests of each project took, at the end of `npm test` and `npm run test:long`. */
import { existsSync, readFileSync, rmSync } from "node:fs"
import { join } from "node:path"
import { root } from "./install.mjs"

/** With this path in `NX_PROFILE`, nx writes the times of its tasks there. It is relative to the root. */
export const profilePath = join(".nx", "test-profile.json")

/** Returns the tasks of the last run of nx and removes their file. Returns undefined if there is none. */
export const takeProfile = () => {
  const path = join(root, profilePath)
  if (!existsSync(path)) return undefined
  const events = JSON.parse(readFileSync(path, "utf8"))
  rmSync(path)
  return timesOf(events)
}

/** The events are in the trace format of Chrome: phase X is a complete event, and durations are in microseconds. */
export const timesOf = (events) =>
  events
    .filter(({ ph }) => ph === "X")
    .map(({ args: { status, target }, dur }) => ({ name: target.project, seconds: dur / 1e6, status }))

/** One line for each, the longest first. */
export const format = (times) =>
  times
    .toSorted((a, b) => b.seconds - a.seconds)
    .map(({ name, seconds, status }) =>
      `${seconds.toFixed(0).padStart(5)} s  ${name}${status === "success" ? "" : ` (${status})`}`
    )
    .join("\n")
