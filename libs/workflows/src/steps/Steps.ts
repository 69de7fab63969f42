/** The steps of both styles: their options, their names and their undos. A mistake in the options is thrown. */
import { Cause, Context, Effect, Exit, Result, Schema } from "effect"
import * as Durations from "@dkv/shards/base/time/Durations"
import * as Limits from "@dkv/shards/base/Limits"
import type { Body } from "../body/Body.ts"
import { Mistake, type Task, Within, type Work } from "../body/Task.ts"
import * as Attempts from "../core/Attempts.ts"
import type { Doubt } from "../core/State.ts"
import { type Policy, type Step, titleOf } from "../core/Step.ts"
import * as StandIns from "@dkv/shards/base/errors/StandIns"
import * as Exits from "../journal/Exits.ts"
import * as Format from "../journal/Format.ts"
import * as LimitRules from "../limits/LimitRules.ts"
import { isOn } from "@dkv/shards/base/OptionChecks"
import { shown } from "@dkv/shards/base/ValueText"
import * as StepDefaults from "./StepDefaults.ts"
import * as StepOptions from "./StepOptions.ts"
import { unlessRecorded } from "../body/InvalidTime.ts"
import { hash } from "node:crypto"
import * as AsyncContexts from "@dkv/shards/base/AsyncContexts"
import * as Names from "@dkv/shards/base/Names"

export interface Options extends StepDefaults.Defaults {
  readonly limit?: LimitRules.Rule | ReadonlyArray<LimitRules.Rule> | undefined
  readonly interruptible?: boolean | undefined
  readonly formerly?: string | ReadonlyArray<string> | undefined
}

/** `lost`: it has lost a race, so it is undone. `left`: the body has gone on without it, because work beside it has failed. */
export type Fate = "kept" | "lost" | "left"

export interface Code extends Exits.Schemas {
  readonly context: Context.Context<never>
  readonly work: Work
  /** The function of the program. Its text tells it from another step with the same name. */
  readonly source: unknown

  /** An error of the undo that fits its schema is final, and pauses the run. */
  readonly undo: {
    readonly errorSchema: Schema.Top
    readonly workOf: (result: unknown) => Work
    /** What it gets for a result that is not stored. */
    readonly standIn: (name: string, stored: StandIns.Stored) => unknown
  } | undefined
  /** What has become of its result when the body returns. */
  readonly fate: () => Fate
  readonly hasLost?: () => boolean
}

/** Throws unless this code may ask for a step. */
export const check = (what: string, name: string, context: Context.Context<never>): void => {
  if (typeof name !== "string") throw new Error(`Workflows.${what} needs a name as its first argument`)
  if (name.length > Limits.nameLengthMax) throw new Mistake(Names.tooLong(`the name of the ${what}`, name))
  if (Context.get(context, Within) !== undefined) {
    throw new Mistake(`${what} "${name}" is within another step: move it to the body, or to a compensation`)
  }
}

export const plan = (body: Body, name: string, options: Options, code: Code): Task => {
  const { context, errorSchema, successSchema, undo, work } = code
  const { formerly } = options
  const names = (formerly === undefined ? [name] : [...new Set([name, formerly].flat())]).map((one) =>
    body.numbered("step", one)
  )
  const { entries } = body.state.journal
  const own = names.find((name) => entries.has(Format.keyOf({ kind: "step", name }))) ?? names[0]!
  const mistake = StepOptions.mistakeOf(options)
  if (mistake !== undefined) unlessRecorded(entries, { kind: "step", name: own }, new Error(mistake))
  const millis: Millis = (given) =>
    Result.getOrElse(
      given,
      (error) => (unlessRecorded(entries, { kind: "step", name: own }, error), Limits.stepMillis)
    )
  const filled = StepDefaults.fill(body, options, undo !== undefined)
  const task: Task = {
    kind: "step",
    name: own,
    firstName: names[1],
    digest: digestOf(code.source),
    asyncContext: AsyncContexts.capture(),
    policy: policyOf(filled, millis),
    timeoutMillis: timeoutMillisOf(filled, millis),
    outlastsBody: undo !== undefined,
    hasLost: undo === undefined ? code.hasLost : undefined,
    context,
    successSchema,
    errorSchema,
    work
  }
  if (task.policy!.limit !== undefined) checkNotHeld(body, task, task.policy!.limit)
  if (undo !== undefined && (!body.state.isUndoing || body.isCatching)) {
    // The undo has the step's own timeout, and never the default of the workflow.
    addUndo(body, task, { ...undo, timeoutMillis: timeoutMillisOf(options, millis) }, code.fate)
  }
  return task
}

/** Throws at options that `plan` would refuse. */
export const checkOptions = (options: Options): void => {
  const mistake = StepOptions.mistakeOf(options)
  if (mistake !== undefined) throw new Error(mistake)
  const millis: Millis = Result.getOrThrow
  policyOf(options, millis)
  timeoutMillisOf(options, millis)
}

/** Another attempt would repeat the effect of the work, and have the same result. So work that has succeeded gets a stand-in. */
export const encode = (schemas: Exits.Schemas, exit: Exits.Any, step: Step): Effect.Effect<Exits.Json> =>
  Effect.catchDefect(Exits.encode(schemas, exit), (defect) => {
    const reason = Exits.reasonOf(Cause.die(defect))
    return Exit.isSuccess(exit)
      ? Effect.succeed(Exits.success(StandIns.jsonOf(exit.value, `in the result of ${titleOf(step)}, ${reason}`)))
      : Effect.die(new Mistake(reason))
  })

/** The undo is registered before its step, and looks into the journal. So it also runs if the body never gets the result. */
const addUndo = (
  body: Body,
  task: Task,
  undo: NonNullable<Code["undo"]> & { readonly timeoutMillis: number },
  fate: () => Fate
): void => {
  const { asyncContext, context, name, policy } = task
  const { instance, state: { journal } } = body
  const key = Format.keyOf(task)
  const resultOf = (): Exits.Success | undefined => {
    const { exit, isStopped } = journal.entries.get(key) ?? {}
    return exit?._tag === "Success" && isStopped !== true ? exit : undefined
  }
  const doubt = (): Doubt | undefined =>
    fate() === "left" && resultOf() !== undefined ? { key, text: leftStep(name, body.style) } : undefined
  body.addUndo(
    (exit) => {
      const stored = resultOf()
      // An earlier release has undone a step that was left, too.
      const isDue = !Exit.isSuccess(exit) || fate() === "lost" || journal.entries.has(`step/${undoNameOf(body, name)}`)
      if (!isDue || instance.abandoned || stored === undefined) return Effect.void
      const perform = (result: unknown) =>
        Effect.flatten(body.perform({
          kind: "step",
          name: undoNameOf(body, name),
          policy: { ...Attempts.defaults, limit: policy!.limit },
          timeoutMillis: undo.timeoutMillis,
          asyncContext,
          successSchema: Schema.Void,
          errorSchema: undo.errorSchema,
          work: undo.workOf(result)
        }))
      const onFailure = (error: unknown) =>
        Effect.sync(() => body.onFailedUndo(`the undo of "${name}"`, Exits.reasonOf(Cause.fail(error))))
      const result = StandIns.isJson(stored.value)
        ? Effect.succeed(undo.standIn(name, stored.value))
        : Effect.flatten(body.decode(task, stored))
      return result.pipe(
        Effect.flatMap(perform),
        Effect.catch(onFailure),
        Effect.asVoid,
        Effect.provideContext(context)
      )
    },
    key,
    doubt
  )
}

const leftStep = (name: string, style: Body["style"]): string =>
  `its body has gone on without the step "${name}", which has succeeded and has an undo. It may have meant to keep that step, ` +
  `or to undo it: ${
    style === "async"
      ? "use Promise.allSettled in place of a Promise.all whose failure you catch"
      : "join each fiber, use Effect.result around each branch"
  }, and check each result`

/** A step of the body may have the usual name. No step gets the number 0. An undoing that has begun keeps its records. */
const undoNameOf = ({ state: { cursor, journal: { entries } } }: Body, name: string): string => {
  const usual = `undo ${name}`
  const other = entries.get(`step/${usual}`)
  const isTaken = other !== undefined && other.isUndo !== true && cursor.missing(true) === undefined
  return isTaken || entries.has(`step/${usual}#0`) ? `${usual}#0` : usual
}

/** Once runs have all places, their steps and their children would wait for ever. One with only a rate is in the same queue. */
export const checkNotHeld = (
  { state: { journal } }: Body,
  step: Pick<Format.Entry, "kind" | "name">,
  rules: ReadonlyArray<LimitRules.Rule>
): void => {
  const held = heldKeys(journal)
  const rule = rules.find(({ key }) => held.includes(key))
  if (rule === undefined || journal.entries.get(Format.keyOf(step))?.exit !== undefined) return
  const holder = journal.start!.heldKeys?.includes(rule.key)
    ? "a parent of this run has taken"
    : "this run holds itself"
  throw new Mistake(`the ${step.kind} "${step.name}" has the limit "${rule.key}", which ${holder}: give it another key`)
}

/** The limits of this run, and those of the runs that have started it and wait for it. */
export const heldKeys = ({ entries, start }: Body["state"]["journal"]): Array<string> => {
  const ticket = entries.get(Format.keyOf(Format.limitStep))?.ticket
  return [...start!.heldKeys ?? [], ...ticket ? LimitRules.keysHeldBy(ticket) : []]
}

type Millis = (given: Result.Result<number, unknown>) => number

const timeoutMillisOf = ({ timeout }: Options, millis: Millis): number =>
  timeout === undefined ? Limits.stepMillis : millis(Durations.timeoutMillisOf("timeout", timeout, 1))

const policyOf = ({ interruptible, limit: given, retry }: Options, millis: Millis): Policy => {
  const { defaults } = Attempts
  const isInterruptible = isOn("interruptible", interruptible)
  const rules = given === undefined ? undefined : StepOptions.rulesOf(given)
  const limit = rules?.length === 0 ? undefined : rules
  if (retry === undefined) {
    return limit === undefined && !isInterruptible
      ? defaults
      : { ...defaults, limit, isInterruptible }
  }
  const { attempts = Infinity, then = "pause" } = retry
  if (!(attempts >= 1) || !["pause", "fail"].includes(then)) {
    throw new Error(`in retry, attempts must be at least 1, and then must be "pause" or "fail". It is ${shown(retry)}`)
  }
  const delayMillis = millis(Durations.millisOf("retry.delay", retry.delay ?? defaults.delayMillis))
  return {
    limit,
    isInterruptible,

    attemptsMax: Number(attempts),
    atEnd: then,
    forMillis: millis(
      Durations.millisOf("retry.for", retry.for ?? (attempts < Infinity ? Infinity : defaults.forMillis))
    ),
    delayMillis,
    delayMillisMax: millis(
      Durations.millisOf("retry.maxDelay", retry.maxDelay ?? Math.max(delayMillis, defaults.delayMillisMax))
    )
  }
}

/** By the texts of functions. A program has few. */
const digests = new Map<string, string>()

const digestOf = (source: unknown): string | undefined => {
  if (typeof source !== "function") return undefined
  const text = Function.prototype.toString.call(source)
  if (digests.size >= Limits.batchMax * 64) digests.clear()
  if (!digests.has(text)) digests.set(text, hash("sha256", text, "base64url").slice(0, 8))
  return digests.get(text)
}
