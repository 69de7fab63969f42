import { setTimeout as sleep } from "node:timers/promises"
import { clusterMillisMax } from "../Limits.ts"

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
