/**
 * The engine stops and replays a run when a deferred arrives that the run has awaited. It does so also if the run has already read that
 * deferred from the store, and has gone on. That would cut off the next activity: it would run twice, or miss its compensation. So the
 * engine sees only the waits that have no result yet.
 */
import { Effect, Option } from "effect"
import { WorkflowEngine } from "effect/workflow"
import type { Engine, Instance } from "./Run.ts"

export const hideEnded = (engine: Engine): Engine => ({
  ...engine,
  deferredResult: (deferred) =>
    Effect.flatMap(WorkflowEngine.WorkflowInstance, (instance) => {
      const open = openWaitsOf(instance)
      const count = (step: number) => open.set(deferred.name, (open.get(deferred.name) ?? 0) + step)
      count(1)
      return Effect.tap(
        engine.deferredResult(deferred),
        (result) => Effect.sync(() => Option.isSome(result) && count(-1))
      )
    })
})

/** The copies of an instance share its `awaitedDeferreds`. */
const openWaits = new WeakMap<Instance["awaitedDeferreds"], Map<string, number>>()

/** By name, the number of reads that are under way or have found nothing. */
const openWaitsOf = ({ awaitedDeferreds }: Instance): Map<string, number> => {
  const known = openWaits.get(awaitedDeferreds)
  if (known !== undefined) return known
  const open = new Map<string, number>()
  openWaits.set(awaitedDeferreds, open)
  awaitedDeferreds.has = (name) => awaitedDeferreds.get(name) !== undefined && open.get(name) !== 0
  return open
}
