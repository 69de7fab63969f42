/** Runs checks of the package, several at a time, and prints the outcome and the time of each. */
import { isStrict, type Skippable } from "@dkv/testing/Programs"
import { checksAtOnceMax } from "./Limits.ts"
import type { Site } from "./site/Site.ts"

export interface Check {
  readonly title: string
  readonly run: (site: Site) => Promise<void>
}

/** This machine lacks something that the check needs. With `TEST_STRICT=1`, that is a failure. */
export class Unavailable extends Error {}

export const skippable: Skippable = {
  skip: (reason) => {
    throw new Unavailable(reason)
  }
}

/** Has the form of the reports that the end of `npm run test:long` lists. */
export interface Report {
  passedCount: number
  readonly failed: Array<string>
  readonly skipped: Array<string>
  readonly files: Array<{ readonly name: string; readonly seconds: number }>
}

/** Starts the checks in their order. */
export const runAll = async (checks: Iterable<Check>, site: Site): Promise<Report> => {
  console.log(`the package is packed (${seconds(0)} s)`)
  const waiting = [...checks].values()
  const report: Report = { passedCount: 0, failed: [], skipped: [], files: [] }
  await Promise.all(Array.from({ length: checksAtOnceMax }, async () => {
    for (const check of waiting) await attempt(check, site, report)
  }))
  console.log(`${report.failed.length === 0 ? "passed" : "failed"} after ${seconds(0)} s`)
  return report
}

const attempt = async ({ run, title }: Check, site: Site, report: Report): Promise<void> => {
  const started = performance.now()
  const name = `the package: ${title}`
  try {
    await run(site)
    console.log(`works: ${title} (${seconds(started)} s)`)
    report.passedCount++
  } catch (error) {
    const isSkipped = error instanceof Unavailable && !isStrict()
    const reason = error instanceof Error ? error.message : String(error)
    console.error(`${isSkipped ? "NOT TESTED" : "FAILED"}: ${title} (${seconds(started)} s)\n${reason}`)
    report[isSkipped ? "skipped" : "failed"].push(`${name}: ${reason.split("\n")[0]}`)
  }
  report.files.push({ name, seconds: seconds(started) })
}

const seconds = (since: number): number => Math.round((performance.now() - since) / 1000)
