/**
 * Node sizes its heap by the container or the machine. With much memory, V8 lets the heap grow to four times its live objects
 * before it collects them. A program that is given less memory than that cannot afford it.
 */
import { Effect } from "effect"
import { getHeapStatistics, setFlagsFromString } from "node:v8"

const flag = "--heap-growing-percent"

/** Holds for the whole process. V8 reads this flag after each full collection, so it can be set while the program runs. */
export const fit = (memoryBytes: number | undefined): Effect.Effect<void> =>
  Effect.sync(() => {
    const { execArgv, versions } = process
    if (memoryBytes === undefined || versions.bun !== undefined || versions.deno !== undefined) return
    if (execArgv.some((given) => given.startsWith(flag)) || getHeapStatistics().heap_size_limit <= memoryBytes) return
    setFlagsFromString(`${flag}=50`)
  })
