/** The faults of a long run, one at a time. Only the last member is ever restarted, so the memory of the others shows leaks. */
import { Effect, Option, Schedule } from "effect"
import { soakCallMillis, soakFaultMillis, soakTickMillis } from "../Limits.ts"
import { Progress } from "../Progress.ts"
import type { SecureCluster } from "./SecureCluster.ts"

/** The index of the member that is restarted. */
export const restarted = 2

/** Never ends. Fails if the members do not agree on a leader before the next fault. Calls `begun` with the name of each fault. */
export const run = Effect.fnUntraced(
  function*(cluster: SecureCluster, pauseMillis: number, begun: (name: string) => void) {
    const progress = yield* Progress
    const { killOne, members, root, seats, startOne } = cluster
    // The member starts again also if the run ends meanwhile, because the last check needs it.
    const kill = Effect.acquireUseRelease(
      Effect.suspend(() => killOne(restarted)),
      () => Effect.sleep(soakFaultMillis),
      () => startOne(restarted)
    )
    const freeze = (at: number) => {
      const signal = (name: NodeJS.Signals) => Effect.sync(() => process.kill(members[at]!.pid, name))
      return Effect.acquireUseRelease(signal("SIGSTOP"), () => Effect.sleep(soakFaultMillis), () => signal("SIGCONT"))
    }
    // A transfer ends after one election timeout, and a member that has just started may need longer.
    const moveTo = (at: number) =>
      Effect.retry(
        root.transferLeader(Option.some(seats[at]!.name)),
        Schedule.upTo(Schedule.spaced(soakTickMillis), { duration: soakCallMillis })
      )
    const next = (at: number): number => (at + 1) % seats.length
    const faults = [
      ["freeze the leader", freeze],
      ["kill the leader", (leader: number) => leader === restarted ? kill : Effect.andThen(moveTo(restarted), kill)],
      ["move leadership", (leader: number) => moveTo(next(leader))],
      ["freeze a follower", (leader: number) => freeze(next(leader))],
      ["kill a follower", (leader: number) => leader === restarted ? Effect.andThen(moveTo(0), kill) : kill]
    ] as const
    while (true) {
      for (const [name, fault] of faults) {
        yield* Effect.sleep(pauseMillis)
        const leader = yield* cluster.awaitLeader
        yield* progress.say(name)
        begun(name)
        yield* fault(leader)
      }
    }
  }
)
