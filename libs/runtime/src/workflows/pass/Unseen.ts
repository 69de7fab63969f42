/** The trial before the undoing: which compensations follow from the results that the body has never got. */
import { Effect } from "effect"
import * as Limits from "../../base/Limits.ts"
import type { Body, Dependencies } from "../body/Body.ts"
import type { Step } from "../core/Step.ts"
import { Round } from "./Round.ts"
import { Samples } from "./Samples.ts"

/**
 * Replays the body, and gives each of these steps its result as soon as it is asked for. Only the compensations of the waiting fiber
 * count. The body has interrupted that one, so nothing else depends on it. Returns their numbers, where those are not 0.
 */
export const compensations = Effect.fnUntraced(function*(
  dependencies: Dependencies,
  ended: Body,
  keys: ReadonlyArray<string>
): Effect.fn.Return<ReadonlyMap<string, number>> {
  const counts = new Map<string, number>()
  // The branches of an async function are never interrupted.
  const left = new Set(ended.style === "async" ? [] : keys)
  /** Such a result may win a race, so a replay ends after the first steps that it finds. Returns whether there were any. */
  const replay = Effect.suspend(() => {
    const round = new Round<boolean>(dependencies, ended.state.journal, new Samples())
    const { body, state: { steps } } = round
    let last: Step | undefined
    const decide = (): boolean | undefined => {
      const count = body.fibers.branch?.ownCompensations ?? 0
      if (last !== undefined && count > 0) counts.set(last.key, count)
      const next = steps.open.values().find(({ key }) => left.has(key) && body.waiters.get(key)?.size === 1)
      if (next !== undefined) {
        left.delete(next.key)
        return void body.deliver(last = next, next.entry.exit)
      }
      if (last !== undefined || round.end !== undefined || round.blocked !== undefined) return last !== undefined
      return void round.deliverNext(() => true)
    }
    return round.run(Limits.slowMillis, decide, () => false)
  }).pipe(Effect.timeoutOrElse({ duration: Limits.briefMillis, orElse: () => Effect.succeed(false) }))
  while (left.size > 0 && (yield* replay)) continue
  return counts
})
