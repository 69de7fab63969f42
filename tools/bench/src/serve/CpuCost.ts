/** The CPU time of one operation: that of this process, and of all processes of a system. It includes the compaction. */
import { Effect } from "effect"
import type { BenchError } from "../BenchError.ts"
import type { Member } from "../clusters/Cluster.ts"
import * as Limits from "../Limits.ts"
import * as Processes from "../Processes.ts"

export interface System {
  readonly processes: ReadonlyArray<Member>
  readonly compact?: Effect.Effect<unknown, BenchError> | undefined
}

/** Returns the value of a measurement, and adds the cost of one of its operations to `costs`, in microseconds. */
export const record = Effect.fnUntraced(function*<E, R>(
  { compact, processes }: System,
  measure: Effect.Effect<{ readonly value: number; readonly count: number }, E, R>,
  costs: Array<number>
) {
  const pids = [process.pid, ...processes.flatMap(({ pid }) => Processes.family(pid))]
  const cpuSeconds = () => pids.reduce((sum, pid) => sum + Processes.usage(pid).cpuSeconds, 0)
  const before = cpuSeconds()
  const { count, value } = yield* measure
  if (compact !== undefined) yield* Effect.andThen(compact, untilIdle(cpuSeconds))
  costs.push(1e6 * (cpuSeconds() - before) / count)
  return value
})

const untilIdle = Effect.fnUntraced(function*(cpuSeconds: () => number) {
  for (let before = -Infinity; 1000 * (cpuSeconds() - before) > Limits.idleShareMax * Limits.idleLookMillis;) {
    before = cpuSeconds()
    yield* Effect.sleep(Limits.idleLookMillis)
  }
})
