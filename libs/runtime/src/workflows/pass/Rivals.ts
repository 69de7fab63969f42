/** The trial after a failure: which of the steps beside it have lost a race, and which may still lead to a compensation. */
import { Effect } from "effect"
import * as Limits from "../../base/Limits.ts"
import type { Body, Dependencies } from "../body/Body.ts"
import type { Action } from "../core/Action.ts"
import type { Judgement } from "../core/Input.ts"
import type { Step } from "../core/Step.ts"
import { Round } from "./Round.ts"
import { Samples } from "./Samples.ts"

/**
 * Replays a body that has `failed`, but holds back the `cause`, and lets the steps `beside` it succeed. A step that then ends the
 * wait for the cause is its _rival_. It may still win if that only adds a compensation:
 *
 *     In `raceFirst(withCompensation(pay, refund), cancel)`, `cancel` fails while `pay` works. The result of `pay` leads to the refund.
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
          const further = steps.in.new.values().find((step) => !beside.has(step.key) && runsWhileStopping(step))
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
    /** The rivals that have no value, and whose branches fail. They are no reason to wait, because they may watch for ever. */
    const watchers = new Set<string>()
    const isRival = Effect.fnUntraced(function*(key: string) {
      const samples = new Samples()
      let hasFailed = false
      const wins = yield* replay(samples, [key], (round, before) => {
        hasFailed = round.dropped.get(cause)?.hasFailed === true
        return round.pretended.size > 0 && round.state.steps.open.get(cause)?.isAwaited === false &&
          (!adds(round, before) || compensations > before)
      })
      if (!wins || !hasFailed) return wins
      // The branch may have checked its sample, and the real result may pass.
      if (samples.hasChosen) return false
      watchers.add(key)
      return true
    })
    const rivals = new Set(
      yield* Effect.filter(mayHaveRivals && beside.size <= Limits.rivalsMax ? beside : [], isRival)
    )
    const isCompensated = mayHaveRivals && compensations > 0 && rivals.size < beside.size &&
      (yield* replay(new Samples(), [...beside], (_, before) => compensations > before))
    const others = [...beside.difference(rivals)]
    if (others.length === 0) return { rivals, mayCompensate: true }
    // If the run waits anyway, the watchers get their results too. Their branches may depend on the other steps.
    const waiting = { rivals: rivals.difference(watchers), isCompensated, mayCompensate: true }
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

const adds = ({ body }: Round<boolean>, before: number): boolean => body.finalizers.compensations > before

/**
 * A read, and an event of a run for itself, take place also after a failure. So they do not keep a branch from winning:
 *
 *     In `race(wait, step "quote" and then a read)`, `wait` wins and the body fails. "quote" is a rival, although its branch goes on.
 */
const runsWhileStopping = ({ isAwaited, request: { isAlwaysWanted, kind } }: Step): boolean =>
  isAwaited && (kind === "read" || (kind === "send" && isAlwaysWanted === true))
