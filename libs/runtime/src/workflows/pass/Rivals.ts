/** The trial after a failure: which of the steps beside it have lost a race, and which may still lead to a compensation. */
import { Effect } from "effect"
import * as Limits from "../../base/Limits.ts"
import type { Body, Dependencies } from "../body/Body.ts"
import type { Action } from "../core/Action.ts"
import type { Judgement } from "../core/Input.ts"
import { runsWhileStopping, type Step } from "../core/Step.ts"
import { Round } from "./Round.ts"
import { Samples } from "./Samples.ts"

/**
 * Replays a body that has `failed`, but holds back the `cause`, and lets the steps `beside` it succeed. The loser of a race that then
 * ends the wait for the cause is its _rival_. But a loser must end if its branch refuses the sample, or if only it adds a compensation:
 *
 *     In `race(withCompensation(pay, refund), cancel)`, `cancel` wins and the body fails. The result of `pay` leads to the refund.
 */
export const judge = Effect.fnUntraced(
  function*(
    dependencies: Dependencies,
    failed: Body,
    patienceMillis: number,
    { beside, cause, mayCutOff, mayHaveRivals }: Extract<Action, { readonly _tag: "Judge" }>
  ): Effect.fn.Return<Judgement> {
    /** `verdict` is asked after each of these steps. */
    const replay = (
      samples: Samples,
      keys: ReadonlyArray<string>,
      verdict: (round: Round<boolean>, before: number) => boolean
    ) => {
      const round = new Round<boolean>(dependencies, failed.state.journal, samples)
      const { body: { finalizers }, pretended, state: { steps } } = round
      let before = Infinity
      const decide = (): boolean | undefined => {
        if (verdict(round, before)) return true
        if (round.blocked !== undefined || round.end !== undefined) return false
        if (round.deliverNext(({ key }) => key !== cause && !beside.has(key))) return undefined
        if (pretended.size >= keys.length) {
          const further = steps.in.new.values().find((step) => !beside.has(step.key) && stillRuns(step))
          if (further !== undefined && pretended.size < keys.length + Limits.lateReadsMax) return round.pretend(further)
          // In a trial, a read goes on to the store.
          return [...pretended].at(-1)?.startsWith("read/") === true ? undefined : false
        }
        const next = steps.open.values().find(({ isAwaited, key }) => isAwaited && keys.includes(key))
        if (next !== undefined) before = Math.min(before, finalizers.compensations)
        return next && round.pretend(next)
      }
      return round.run(patienceMillis, decide, () => false)
    }
    const { compensations } = failed.finalizers
    const losers = mayHaveRivals
      ? yield* losersOf(new Round(dependencies, failed.state.journal, new Samples()), beside, patienceMillis)
      : []
    const isAlone = mayHaveRivals && beside.size === 1
    const isRival = (key: string) => {
      const samples = new Samples()
      return replay(samples, [key], (round, before) => {
        const wins = round.pretended.size > 0 && round.state.steps.open.get(cause)?.isAwaited === false
        const isInRace = losers.includes(key) && round.dropped.get(cause)?.hasFailed !== true
        if (!wins) return false
        if (isInRace) return !adds(round, before) || compensations > before
        // One step without a value has no other sample. So a heartbeat that never ends need not hold up the failure.
        return isAlone && !samples.hasChosen && !adds(round, before) && endsHere(round)
      })
    }
    const candidates = isAlone ? beside : losers.length <= Limits.rivalsMax ? losers : []
    const rivals = new Set(yield* Effect.filter(candidates, isRival))
    const isCompensated = mayHaveRivals && compensations > 0 && rivals.size < beside.size &&
      (yield* replay(new Samples(), [...beside], (_, before) => compensations > before))
    const others = [...beside.difference(rivals)]
    if (others.length === 0) return { rivals, mayCompensate: true }
    const waiting = { rivals, isCompensated, mayCompensate: true }
    if (!mayCutOff) return waiting
    const samples = new Samples()
    // If the body refuses a sample, the real result may still lead to a compensation.
    const compensates = (round: Round<boolean>, before: number): boolean =>
      round.blocked !== undefined || adds(round, before) || (samples.hasChosen && round.end?._tag === "Failure")
    do if (yield* replay(samples, others, compensates)) return waiting
    while (samples.next(false))
    return { rivals, mayCompensate: false }
  },
  Effect.timeoutOrElse({
    duration: Limits.briefMillis,
    orElse: () => Effect.succeed<Judgement>({ rivals: new Set(), mayCompensate: true })
  })
)

/**
 * Replays the failure as it was, and returns the waits, and the steps that a success has interrupted. It leaves out the steps that
 * the failure itself has interrupted. Another branch may need their results:
 *
 *     In `all(raceFirst(ship, join(pay)), withCompensation(join(pay), refund))`, `ship` fails. `pay` must still end.
 */
const losersOf = (
  round: Round<true>,
  beside: ReadonlySet<string>,
  patienceMillis: number
): Effect.Effect<ReadonlyArray<string>> => {
  const decide = (): true | undefined =>
    round.blocked !== undefined || round.end !== undefined || void round.deliverNext(({ key }) => !beside.has(key))
  const hasLost = (key: string): boolean =>
    round.dropped.get(key)?.hasFailed === false || round.state.steps.open.get(key)?.request.wait !== undefined
  return Effect.map(round.run(patienceMillis, decide, () => true), () => [...beside].filter(hasLost))
}

const adds = ({ body }: Round<boolean>, before: number): boolean => body.finalizers.compensations > before

/** Whether a run that stops would do nothing more. This interrupts the body, because only that shows the finalizers of its scopes. */
const endsHere = ({ body, end, state }: Round<boolean>): boolean => {
  if (end !== undefined) return true
  const goesOn = (step: Step): boolean => stillRuns(step) || (step.isAwaited && step.state === "ready")
  if (body.timers > 0 || !state.steps.isAwaited || state.steps.open.values().some(goesOn)) return false
  body.fiber!.interruptUnsafe()
  return body.fiber!.pollUnsafe() !== undefined
}

/**
 * A step that takes place also after a failure does not keep a branch from winning:
 *
 *     In `race(wait, step "quote" and then a read)`, `wait` wins and the body fails. "quote" is a rival, although its branch goes on.
 */
const stillRuns = ({ isAwaited, request }: Step): boolean => isAwaited && runsWhileStopping(request)
