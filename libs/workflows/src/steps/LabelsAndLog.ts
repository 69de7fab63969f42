/** What a run shows of itself without a step: its labels and its log. `Workflows` exports them. */
import { Context, Effect, type LogLevel, Result } from "effect"
import type { WorkflowEngine } from "effect/workflow"
import { isDeepStrictEqual } from "node:util"
import type { Body } from "../body/Body.ts"
import { Within } from "../body/Task.ts"
import * as Labels from "../journal/Labels.ts"
import { inRun } from "./ActorSteps.ts"
import { record } from "@dkv/shards/base/OptionChecks"
import { shown } from "@dkv/shards/base/ValueText"
import * as MistakeWarnings from "@dkv/shards/base/MistakeWarnings"
import * as CallSites from "@dkv/shards/base/CallSites"
import * as StandIns from "@dkv/shards/base/errors/StandIns"
import * as Format from "../journal/Format.ts"
import type { Journal } from "../journal/Journal.ts"

type Report = Effect.Effect<void, never, WorkflowEngine.WorkflowInstance>

/** Sets labels of the run, in its body or in a step. Undefined removes one. It is no step, so a deploy may add or remove it. */
export const label = (labels: Labels.Given): Report =>
  inRun((body) => Effect.map(Effect.context(), (context) => setLabels(body, context, labels)))

export const setLabels = (body: Body, context: Context.Context<never>, given: Labels.Given): void => {
  const { journal, turn } = body.state
  const isInStep = Context.get(context, Within) !== undefined
  // A replay must not take a label back to an earlier value.
  if (body.outcome !== undefined || (!isInStep && (!body.isInTurn() || turn.kind !== "new"))) return
  const before = journal.labels ?? journal.head?.labels?.values ?? {}
  const edits = validLabels(journal, context, before, () => given)
  journal.labels = Labels.own(before, edits)
  if (isDeepStrictEqual(journal.labels, before)) return
  body.host.input({ _tag: "Label", edits, isInStep })
}

/** A label never stops its run. One that is invalid is left out, with a warning. */
export const validLabels = (
  { start }: Journal,
  context: Context.Context<never>,
  values: Labels.Values,
  given: () => Labels.Given
): Labels.Edits => {
  const { edits, mistake } = Result.getOrElse(
    Result.try(() => Labels.editsOf(values, record("labels", given()))),
    (error) => ({ edits: {}, mistake: error instanceof Error ? error.message : shown(error) })
  )
  if (mistake === undefined) return edits
  MistakeWarnings.report(context, {
    kind: "invalid-label",
    type: Format.nameOf(start!.envelope.address),
    line: CallSites.lineOf(CallSites.capture()),
    text: `${Format.titleOf(start!)} goes on without a label: ${mistake}`
  })
  return edits
}

export type Log<A> = Line<A> & Readonly<Record<"debug" | "info" | "warn" | "error", Line<A>>>

type Line<A> = (...message: ReadonlyArray<unknown>) => A

export const logOf = <A>(run: (line: Report) => A): Log<A> => {
  const at = (level: LogLevel.Severity): Line<A> => (...message) => run(write(level, message))
  return Object.assign(at("Info"), { debug: at("Debug"), info: at("Info"), warn: at("Warn"), error: at("Error") })
}

/** Logs a line with the name and the key of the run, unless the body is replayed. `log.warn` and others choose a level. */
export const log: Log<Report> = logOf((line) => line)

const write = (level: LogLevel.Severity, message: ReadonlyArray<unknown>): Report =>
  inRun(({ instance, state }) =>
    Effect.withFiber((fiber) =>
      fiber.getRef(Within) === undefined && state.turn.kind !== "new" ? Effect.void : Effect.annotateLogs(
        Effect.logWithLevel(level)(...message.map((part) => StandIns.storedOf(part)?.message ?? part)),
        { workflow: instance.workflow._tag, key: state.journal.start!.ownKey ?? instance.executionId }
      )
    )
  )
