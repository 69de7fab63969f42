/**
 * A _trial_ is a replay without effects: no step works, no compensation runs, and nothing is written or logged. A step
 * without a result gets a sample.
 */
import { Context, Effect, type Fiber, References } from "effect"
import * as Limits from "../../base/Limits.ts"
import * as Changes from "../../storage/Changes.ts"
import { Body, type Dependencies } from "../body/Body.ts"
import type { Action } from "../core/Action.ts"
import * as Core from "../core/Core.ts"
import { isNamedSleep } from "../core/Cursor.ts"
import { mismatchOf } from "../core/Ending.ts"
import type { Finding, Input, Judgement } from "../core/Input.ts"
import type { Suspect } from "../core/Payloads.ts"
import type { BodyEnd } from "../core/Phase.ts"
import { isUnsaved } from "../core/Results.ts"
import { State } from "../core/State.ts"
import type { Step } from "../core/Step.ts"
import * as Format from "../journal/Format.ts"
import type { Journal } from "../journal/Journal.ts"
import { Samples } from "./Samples.ts"

/**
 * Whether the code fits the journal. A new step before recorded ones may be added, or may replace one of them:
 *
 *     journal:  step "charge"
 *     code:     if (!await step("charge at new bank")) await step("charge")
 *
 * It counts as added only if the body takes all recorded steps with each sample. A sample that the body refuses with an error,
 * before any later recorded step, shows nothing. So a check such as `if (!await step("screen")) throw …` can be added.
 *
 * Calls with one target share a name. So a later call may take the record of one that the body has passed by:
 *
 *     journal:  add(5), step "ship"
 *     code:     if (!await step("is free")) add(5); step("ship"); add(9)
 *
 * The code does not fit if one sample takes that record in its turn with the recorded payload, and another takes it late with another
 * payload. Without "ship", this looks like a changed payload. That is only reported.
 */
export const check = Effect.fnUntraced(
  function*(dependencies: Dependencies, journal: Journal, patienceMillis: number): Effect.fn.Return<Report> {
    const samples = new Samples()
    const added = new Set<string>()
    const matched = new Set<string>()
    const changed = new Set<string>()
    const changedLate = new Set<string>()
    let isReordered = false
    let suspect: Suspect | undefined
    let fits = false
    let refusal: string | undefined
    do {
      const round = new Round<Verdict>(dependencies, journal, samples)
      const verdict = yield* round.run(patienceMillis, () => follow(round), () => ({ mismatch: round.mismatch }))
      if (verdict.mismatch !== undefined && verdict.isRefusal !== true) return unfit(verdict.mismatch)
      if (!fits) refusal ??= verdict.mismatch
      if (verdict.mismatch !== undefined) continue
      for (const key of round.matched) matched.add(key)
      for (const key of round.changed) changed.add(key)
      for (const key of round.changedLate) changedLate.add(key)
      if (!changedLate.isDisjointFrom(matched)) return unfit(round.mismatch!)
      fits = true
      isReordered ||= round.isReordered
      suspect ??= round.state.payloads.suspect
      for (const key of round.pretended) added.add(key)
    } while (samples.next(refusal !== undefined))
    const [replaced] = changed.intersection(matched)
    if (replaced !== undefined) suspect ??= { step: journal.entries.get(replaced)!, sign: "replaced" }
    return fits ? { mismatch: undefined, added, isReordered, suspect } : unfit(refusal!)
  },
  Effect.timeoutOrElse({
    duration: Limits.briefMillis,
    orElse: () => Effect.succeed(unfit(`its replay has not ended within ${Limits.briefMillis} ms`))
  })
)

export interface Report extends Finding {
  readonly suspect?: Suspect | undefined
}

const unfit = (mismatch: string): Report => ({ mismatch, added: new Set(), isReordered: false })

interface Verdict {
  readonly mismatch: string | undefined
  readonly isRefusal?: boolean
}

const follow = (round: Round<Verdict>): Verdict | undefined => {
  const { blocked, end, pretended, state, state: { cursor, journal, steps } } = round
  const isComplete = cursor.missing(false) === undefined
  if (isComplete && pretended.size > 0 && steps.ready.length === 0) return { mismatch: undefined }
  // A schema may have no sample.
  const isSample = pretended.size > 0 && state.last === undefined
  if (blocked !== undefined) return { mismatch: isSample ? round.mismatch : blocked, isRefusal: isSample }
  if (end !== undefined) {
    const isRefusal = pretended.size > 0 && end._tag === "Failure" && !round.hasPassed(cursor.missing(false))
    const mismatch = mismatchOf(state, end)
    return { mismatch: mismatch && (pretended.size > 0 ? round.mismatch : mismatch), isRefusal }
  }
  if (round.deliverNext(() => true) || !steps.isAwaited) return undefined
  if (isComplete) return { mismatch: undefined }
  const open = [...steps.in.new].filter(({ isAwaited }) => isAwaited)
  const unknown = open.filter(({ key }) => !journal.entries.has(key))
  const next = unknown.find(({ request }) => request.wait === undefined) ?? unknown[0] ?? open[0]
  if (next === undefined) return undefined
  return pretended.size < Limits.addedStepsMax ? round.pretend(next) : { mismatch: round.mismatch }
}

/**
 * Replays a body that has `failed`, but holds back the `cause`, and lets the steps `beside` it succeed. A step that then ends the
 * wait for the cause is its _rival_. It may still win if that only adds a compensation:
 *
 *     In `raceFirst(withCompensation(pay, refund), cancel)`, `cancel` fails while `pay` works. The result of `pay` leads to the refund.
 *
 * Several steps may end that wait only together. If the cause has added a compensation, the last of them counts as the rival:
 *
 *     In `race(withCompensation(taxi, cancel), all(bus, train))`, `taxi` wins. A replay without the result of `train` has the same winner.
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
    const isRival = ({ body, pretended, state }: Round<boolean>, before: number): boolean =>
      pretended.size > 0 && state.steps.open.get(cause)?.isAwaited === false &&
      (body.finalizers.compensations <= before || failed.finalizers.compensations > before)
    const rivals = new Set<string>()
    for (const key of mayHaveRivals && beside.size <= Limits.rivalsMax ? beside : []) {
      if (yield* replay(new Samples(), [key], isRival)) rivals.add(key)
    }
    const addsRival = ({ pretended, state }: Round<boolean>, before: number): boolean => {
      if (failed.finalizers.compensations <= before || state.steps.open.get(cause)?.isAwaited !== false) return false
      rivals.add([...pretended].findLast((key) => beside.has(key))!)
      return true
    }
    let mayHaveMore = mayHaveRivals && beside.size > 1 && failed.finalizers.compensations > 0
    while (mayHaveMore && rivals.size < Math.min(beside.size, Limits.jointRivalsMax)) {
      mayHaveMore = yield* replay(new Samples(), [...beside.difference(rivals)], addsRival)
    }
    const others = [...beside.difference(rivals)]
    if (!mayCutOff || others.length === 0) return { rivals, mayCompensate: true }
    const samples = new Samples()
    // If the body refuses a sample, the real result may still lead to a compensation.
    const compensates = ({ blocked, body, end }: Round<boolean>, before: number): boolean =>
      blocked !== undefined || body.finalizers.compensations > before || (samples.hasChosen && end?._tag === "Failure")
    do if (yield* replay(samples, others, compensates)) return { rivals, mayCompensate: true }
    while (samples.next(false))
    return { rivals, mayCompensate: false }
  },
  Effect.timeoutOrElse({
    duration: Limits.briefMillis,
    orElse: () => Effect.succeed<Judgement>({ rivals: new Set(), mayCompensate: true })
  })
)

/**
 * A read, and an event of a run for itself, take place also after a failure. So they do not keep a branch from winning:
 *
 *     In `race(wait, step "quote" and then a read)`, `wait` wins and the body fails. "quote" is a rival, although its branch goes on.
 */
const runsWhileStopping = ({ isAwaited, request: { isAlwaysWanted, kind } }: Step): boolean =>
  isAwaited && (kind === "read" || (kind === "send" && isAlwaysWanted === true))

/** One replay. It uses the core only to note what the body asks for. Mutable. */
class Round<A> {
  readonly state: State
  readonly body: Body
  readonly pretended = new Set<string>()
  isReordered = false
  end: BodyEnd | undefined
  blocked: string | undefined
  /** The step that was missing when a sample last led the body to a later recorded one. */
  private passed: Format.Entry | undefined
  /** The digests of the payloads that the body has given to the records of others. */
  private readonly moved = new Set<string | undefined>()
  /** The recorded steps that the body has taken in their turn, and with the recorded payload. */
  readonly matched = new Set<string>()
  /** Those that it has taken with another payload: in their turn, and late. */
  readonly changed = new Set<string>()
  readonly changedLate = new Set<string>()
  /** The steps that were missing when the body got the result of a later one, or asked for one that had followed them. */
  private readonly late = new Set<Format.Entry | undefined>()
  private readonly context: Context.Context<never>
  /** The mismatch before the first sample. What follows a sample would mislead. */
  private first: string | undefined
  private onRest: () => void = () => {}

  constructor(dependencies: Dependencies, journal: Journal, samples: Samples) {
    // Writes and messages go to a transaction that never commits.
    const context = this.context = dependencies.context.pipe(
      Context.add(Changes.Current, new Changes.Changes()),
      Context.add(References.MinimumLogLevel, "None")
    )
    const state = this.state = new State(journal, false)
    this.body = new Body(
      { ...dependencies, context },
      { state, input: (input) => this.input(input), sample: (schema) => samples.of(schema) }
    )
  }

  get mismatch(): string | undefined {
    return this.first ?? this.state.cursor.mismatch(false, this.state.steps.in.new)
  }

  /** If the body skips the first of `add(5), add(7)`, the second record is missing, and the first has got its payload. */
  hasPassed(missing: Format.Entry | undefined): boolean {
    return this.passed === missing || (missing?.digest !== undefined && this.moved.has(missing.digest))
  }

  /** Calls `decide` at each rest, until that has an answer, or the body waits for what it cannot have. */
  run(patienceMillis: number, decide: () => A | undefined, whenStuck: () => A): Effect.Effect<A> {
    const { body, context, state } = this
    let stuck: Fiber.Fiber<void> | undefined
    return Effect.callback<A>((resume) => {
      this.onRest = () => {
        const { results } = body
        const answer = decide()
        stuck?.interruptUnsafe()
        if (answer !== undefined) return resume(Effect.succeed(answer))
        if (body.results > results || body.timers > 0 || !state.steps.isAwaited) return
        stuck = Effect.runForkWith(context)(
          Effect.delay(Effect.sync(() => resume(Effect.sync(whenStuck))), patienceMillis)
        )
      }
      body.fibers.poke()
    }).pipe(Effect.ensuring(Effect.sync(() => {
      stuck?.interruptUnsafe()
      body.abandon({ _tag: "Again" })
    })))
  }

  /** Gives the body a recorded result, if possible the next one of the journal. */
  deliverNext(isAllowed: (step: Step) => boolean): boolean {
    const { cursor, steps } = this.state
    const first = steps.ready.find(isAllowed)
    if (first === undefined) return false
    const step = cursor.isNext(first.entry, false) ? first : steps.ready.find(isUnsaved) ?? first
    this.isReordered ||= !cursor.isNext(step.entry, false)
    cursor.delivered = step.entry.position ?? cursor.delivered
    this.state.last = step
    this.late.add(this.missingBefore(step.key))
    steps.move(step, "done")
    this.body.deliver(step.key, step.entry.exit)
    return true
  }

  pretend(step: Step): undefined {
    // When the body asked for this sleep, the results of another branch may still have come before the recorded one.
    if (isNamedSleep(step.request) && !this.state.journal.entries.has(step.key)) this.state.cursor.requireNextSleep()
    this.first = this.mismatch
    this.pretended.add(step.key)
    this.late.add(this.missingBefore(step.key))
    this.state.last = undefined
    this.state.steps.move(step, "done")
    this.body.deliver(step.key, undefined)
    return undefined
  }

  private input(input: Input): void {
    if (input._tag === "Rest") return this.onRest()
    if (input._tag === "Ask" && this.pretended.size > 0) this.notePassing(input.request)
    if (input._tag === "Ask" || input._tag === "Drop") Core.step(this.state, input, 0, 0)
    else if (input._tag === "BodyEnded") this.end = input.end
    else if (input._tag === "Drain" && input.outcome._tag === "Blocked") this.blocked ??= input.outcome.reason
    this.body.fibers.poke()
  }

  private notePassing(request: Step["request"]): void {
    const key = Format.keyOf(request)
    const entry = this.state.journal.entries.get(key)
    const missing = this.missingBefore(key)
    this.passed = missing ?? this.passed
    if (missing !== undefined && hasFollowed(entry!, missing)) this.late.add(missing)
    if (entry?.digest === undefined) return
    const isSame = entry.digest === request.digest
    if (isSame && !this.late.has(entry)) this.matched.add(key)
    if (isSame) return
    this[this.late.has(entry) ? "changedLate" : "changed"].add(key)
    this.moved.add(request.digest)
  }

  /** The first step that the body has not asked for, if the journal has it before this one. */
  private missingBefore(key: string): Format.Entry | undefined {
    const entry = this.state.journal.entries.get(key)
    if (entry === undefined || this.pretended.size === 0) return undefined
    const missing = this.state.cursor.missing(false)
    return (entry.position ?? Infinity) > (missing?.position ?? Infinity) ? missing : undefined
  }
}

/** False for steps that have worked side by side. A body may ask for those in any order. */
const hasFollowed = ({ startedAt }: Format.Entry, earlier: Format.Entry): boolean =>
  startedAt >= (earlier.endedAt ?? Infinity)
