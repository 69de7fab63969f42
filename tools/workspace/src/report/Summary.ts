/** The end of a run of tests. Projects are tested at the same time, so a failed or skipped test can be pages above it. */
import type { Report, Time } from "./Reporter.ts"

/** An event of the profile of nx, in the trace format of Chrome. Phase X is a task, and `dur` is in microseconds. */
export type Event =
  | { readonly ph: "M" }
  | { readonly ph: "X"; readonly name: string; readonly dur: number; readonly args: { readonly status: string } }

const slowestCount = 8

export const render = (profile: ReadonlyArray<Event>, reports: ReadonlyArray<Report>): string => {
  const tasks = profile.filter((event) => event.ph === "X")
  const failedTasks = tasks.filter(({ args }) => args.status === "failure").map(({ name }) => name)
  const failed = reports.flatMap((report) => report.failed)
  const skipped = reports.flatMap((report) => report.skipped)
  const passedCount = reports.reduce((sum, report) => sum + report.passedCount, 0)
  return [
    ...section("Slowest tasks", slowest(tasks.map(({ dur, name }) => ({ name, seconds: dur / 1e6 })))),
    ...section("Slowest files", slowest(reports.flatMap(({ files }) => files))),
    ...section("Skipped tests", [...new Set(skipped)]),
    ...section("Failed tests", failed),
    `tests: ${passedCount} passed, ${failed.length} failed, ${skipped.length} skipped`,
    ...section("Failed tasks, whose output is above", failedTasks)
  ].join("\n\n")
}

const section = (title: string, lines: ReadonlyArray<string>): ReadonlyArray<string> =>
  lines.length === 0 ? [] : [[`${title}:`, ...lines].join("\n  ")]

const slowest = (times: ReadonlyArray<Time>): ReadonlyArray<string> =>
  times
    .toSorted((a, b) => b.seconds - a.seconds)
    .slice(0, slowestCount)
    .map(({ name, seconds }) => `${seconds.toFixed(0).padStart(4)} s  ${name}`)
