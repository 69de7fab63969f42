/** Decides from one reading of the store whether a runner may own shards, and what it has to write first. It is pure. */
import { type Machines, numbers, type Process } from "@dkv/shards/placement/Machines"

export interface Facts<RunLock extends { readonly lease: number }> extends Machines {
  /** That of the settings. */
  readonly layout: number
  /** Whether a runner is listed, or has a shard. */
  readonly hasRunner: boolean
  /** The leases of the runners whose ports have refused connections. */
  readonly evicted: ReadonlySet<number>
  /** Of the runs that stay behind their shards. */
  readonly runLocks: ReadonlyArray<RunLock>
}

export type Decision<RunLock> =
  | { readonly _tag: "Own" }
  /** A newer layout has taken over, and has ended the lease of this process. */
  | { readonly _tag: "Outdated" }
  /** `run` is the lock of a run whose steps still work, on a runner that is no longer listed. */
  | { readonly _tag: "Wait"; readonly run?: RunLock }
  | TakeOver<RunLock>

export interface TakeOver<RunLock> {
  readonly _tag: "TakeOver"
  /** The numbers that an older process could still take. */
  readonly toClose: ReadonlyArray<number>
  /** The older processes. Any of them may be a runner that has not registered yet. */
  readonly toEnd: ReadonlyArray<Process>
  /** A runner that was frozen could still commit under these. */
  readonly toBreak: ReadonlyArray<RunLock>
}

/** A runner registers only when the settings have its layout. So until then, each runner that the store shows is an older one. */
export const decide = <RunLock extends { readonly lease: number }>(
  own: number,
  { closures, evicted, hasRunner, layout, processes, runLocks }: Facts<RunLock>
): Decision<RunLock> => {
  if (layout === own) return { _tag: "Own" }
  if (layout > own) return { _tag: "Outdated" }
  if (hasRunner) return { _tag: "Wait" }
  const toEnd = processes.filter((process) => process.layout < own)
  const working = new Set(toEnd.map(({ lease }) => lease).filter((lease) => !evicted.has(lease)))
  const run = runLocks.find(({ lease }) => working.has(lease))
  if (run !== undefined) return { _tag: "Wait", run }
  const ended = new Set(toEnd.map(({ number }) => number))
  const toClose = numbers.filter((number) => !closures.has(number) && !ended.has(number))
  return { _tag: "TakeOver", toClose, toEnd, toBreak: runLocks }
}
