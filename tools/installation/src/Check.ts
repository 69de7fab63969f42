/** Runs checks of the package, several at a time, and prints the outcome and the time of each. */
import { isStrict } from "@dkv/testing/Programs"
import { checksAtOnceMax } from "./Limits.ts"
import type { Site } from "./Site.ts"

export interface Check {
  readonly title: string
  readonly run: (site: Site) => Promise<void>
}

/** This machine lacks something that the check needs. With `DKV_TEST_STRICT=1`, that is a failure. */
export class Unavailable extends Error {}

/** Starts the checks in their order. Returns whether none has failed. */
export const runAll = async (checks: Iterable<Check>, site: Site): Promise<boolean> => {
  console.log(`the package is packed (${seconds(0)})`)
  const waiting = [...checks].values()
  let hasPassed = true
  await Promise.all(Array.from({ length: checksAtOnceMax }, async () => {
    for (const check of waiting) if (!(await attempt(check, site))) hasPassed = false
  }))
  console.log(`${hasPassed ? "passed" : "failed"} after ${seconds(0)}`)
  return hasPassed
}

const attempt = async ({ run, title }: Check, site: Site): Promise<boolean> => {
  const started = performance.now()
  try {
    await run(site)
    console.log(`works: ${title} (${seconds(started)})`)
    return true
  } catch (error) {
    const isSkipped = error instanceof Unavailable && !isStrict()
    const reason = error instanceof Error ? error.message : String(error)
    console.error(`${isSkipped ? "NOT TESTED" : "FAILED"}: ${title} (${seconds(started)})\n${reason}`)
    return isSkipped
  }
}

const seconds = (since: number): string => `${Math.round((performance.now() - since) / 1000)} s`
