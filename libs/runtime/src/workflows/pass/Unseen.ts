/** The trial before the undoing: which compensations follow from the results that the body has never got. */
import { Effect } from "effect"
import { isDeepStrictEqual } from "node:util"
import * as Limits from "../../base/Limits.ts"
import type { Body, Dependencies } from "../body/Body.ts"
import type { Step } from "../core/Step.ts"
import * as Format from "../journal/Format.ts"
import type { Journal } from "../journal/Journal.ts"
import type { Lead } from "./Lead.ts"
import { hanging, Round } from "./Round.ts"
import { Samples } from "./Samples.ts"

/** Numbers of compensations, by the keys of steps. None is 0. */
type Counts = ReadonlyMap<string, number>

/** What all replays of one trial share. */
interface Subject {
  readonly dependencies: Dependencies
  readonly journal: Journal
  readonly lead: Lead
}

/**
 * A result must add its compensations, and change nothing else. Otherwise the run would be blocked, and nothing would be undone:
 *
 *     `pay` sets a flag before its compensation. The body has sent an invoice, and with that flag it would ship instead.
 */
export const compensations = Effect.fnUntraced(function*(
  dependencies: Dependencies,
  { state: { journal }, style }: Body,
  keys: ReadonlyArray<string>,
  lead: Lead
): Effect.fn.Return<Counts> {
  const subject = { dependencies, journal, lead }
  // The branches of an async function are never interrupted.
  const found = yield* count(subject, new Set(style === "async" ? [] : keys))
  if (found.size === 0) return found
  const usual = yield* courseOf(subject, new Map())
  const fit = (counts: Counts): Effect.Effect<boolean> =>
    usual === undefined
      ? Effect.succeed(false)
      : Effect.map(courseOf(subject, counts, usual), (course) => isDeepStrictEqual(course, usual))
  if (yield* fit(found)) return found
  const kept = new Map<string, number>()
  for (const [key, count] of found) {
    if (yield* fit(kept.set(key, count))) continue
    kept.delete(key)
    const { kind, name } = journal.entries.get(key)!
    yield* Effect.logError(
      `the ${kind} "${name}" of ${Format.titleOf(journal.start!)} has succeeded late, and is not compensated, ` +
        "because its result would change the later steps: undo it by hand, and put withCompensation directly around it"
    )
  }
  return kept
})

/** Gives each step its result as soon as it is asked for. Only the waiting fiber counts, because the body has interrupted that one. */
const count = Effect.fnUntraced(function*(subject: Subject, left: Set<string>) {
  const counts = new Map<string, number>()
  /** Such a result may win a race, so a replay ends after the first steps that it finds. */
  const findSome = replay(subject, (round) => {
    const { body, state: { steps } } = round
    const isDue = ({ key }: Step): boolean => left.has(key) && body.waiters.get(key)?.size === 1
    let due: ReadonlyArray<Step> = []
    let last: Step | undefined
    return () => {
      const added = body.fibers.branch?.ownCompensations ?? 0
      if (last === undefined) due = steps.open.values().filter(isDue).toArray()
      else if (added > 0) counts.set(last.key, added)
      const next = due.find(isDue)
      if (next !== undefined) {
        left.delete(next.key)
        return void body.deliver(last = next, next.entry.exit)
      }
      if (last !== undefined || round.end !== undefined || round.blocked !== undefined) return last !== undefined
      return round.catchUp() || round.deliverNext(() => true) ? undefined : false
    }
  })
  while (left.size > 0 && (yield* findSome)) continue
  return counts
})

interface Course {
  readonly asked: ReadonlySet<string>
  /** The compensations that do not follow from unseen results. */
  readonly others: number
  readonly end: string | undefined
}

/** The course of a body with these results. It ends at a step that the `usual` one lacks. */
const courseOf = (
  subject: Subject,
  counts: Counts,
  usual?: Course
): Effect.Effect<Course | undefined> =>
  replay(subject, (round) => () => {
    const { body, state: { cursor, steps } } = round
    const due = steps.open.values().find(({ isAwaited, isRepeat, key }) => isAwaited && !isRepeat && counts.has(key))
    if (due !== undefined) {
      steps.move(due, "done")
      return void body.compensate(due, counts.get(due.key)!)
    }
    const end = round.blocked ?? round.end?._tag
    const hasEnded = end !== undefined || steps.in.new.values().some(({ key }) => usual?.asked.has(key) === false)
    if (!hasEnded && (round.catchUp() || round.deliverNext(() => true) || cursor.missing(false) !== undefined)) {
      return undefined
    }
    const others = counts.values().reduce((sum, count) => sum - count, body.finalizers.compensations)
    return { asked: new Set(cursor.taken), others, end }
  })

/** Undefined if the body does not come to an answer. */
const replay = <A>(
  { dependencies, journal, lead }: Subject,
  begin: (round: Round<A | undefined>) => () => A | undefined
): Effect.Effect<A | undefined> =>
  Effect.suspend(() => {
    const round = new Round<A | undefined>(dependencies, journal, new Samples(), lead)
    return round.run(begin(round), Effect.undefined)
  }).pipe(Effect.timeoutOrElse({
    duration: Limits.briefMillis,
    orElse: () =>
      Effect.as(
        Effect.logError(
          `late results of ${Format.titleOf(journal.start!)} may get no compensation, because ${hanging}`
        ),
        undefined
      )
  }))
