/** Writes that go on while a cluster is changed. */
import { setTimeout as sleep } from "node:timers/promises"
import { clusterMillisMax, loadPauseMillis } from "./Limits.ts"

/** Writes one key after the other until it is stopped. Fails if a write fails. */
export const startLoad = (write: (key: string) => Promise<unknown>) => {
  const written: Array<string> = []
  let isStopped = false
  const done = (async () => {
    while (!isStopped) {
      const key = `key-${written.length}`
      await write(key)
      written.push(key)
      await sleep(loadPauseMillis)
    }
  })()
  // A failure counts when the load is stopped.
  done.catch(() => {})
  return {
    stop: async (): Promise<ReadonlyArray<string>> => {
      isStopped = true
      await done
      return written
    }
  }
}

export const expect = (holds: boolean, problem: string): void => {
  if (!holds) throw new Error(problem)
}

/** Repeats `attempt` until it gives true. Fails with the last error once that takes too long. */
export const until = async (attempt: () => Promise<boolean>): Promise<void> => {
  const deadline = performance.now() + clusterMillisMax
  while (true) {
    const outcome = await attempt().catch((error: unknown) => error)
    if (outcome === true) return
    if (performance.now() > deadline) {
      throw outcome === false ? new Error("the cluster did not get there in time") : outcome
    }
    await sleep(100)
  }
}
