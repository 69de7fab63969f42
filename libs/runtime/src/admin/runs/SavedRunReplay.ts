/** Replays a saved run on the present code, and compares how it ends with what the file has. */
import { Cause, Effect, Exit } from "effect"
import { isDeepStrictEqual } from "node:util"
import * as Limits from "@dkv/shards/base/Limits"
import * as Codecs from "@dkv/shards/storage/encoding/Codecs"
import type { Definition } from "@dkv/workflows/body/Body"
import * as Exits from "@dkv/workflows/journal/Exits"
import * as Format from "@dkv/workflows/journal/Format"
import type { Journal } from "@dkv/workflows/journal/Journal"
import * as OpenSteps from "@dkv/workflows/journal/OpenSteps"
import * as DryRun from "@dkv/workflows/pass/DryRun"
import * as SavedRun from "./SavedRun.ts"

/** How the replay of a saved run has ended. */
export interface Replayed {
  /** As in `show`. It is `running` if a step would begin now, or the next round of `continueWith`. */
  readonly status: Format.Status
  /** What the body has returned, or has given to `continueWith`. */
  readonly result?: unknown
  /** What the body has thrown, why it is blocked, or the last error of a step that it waits for. An `Error` has its stack. */
  readonly error?: unknown
  /** The steps without a result that the body has come to. */
  readonly waits: ReadonlyArray<{ readonly kind: string; readonly name: string }>
  /** How this differs from the saved run, if it does. */
  readonly difference?: string
}

/** No step works. The clock of the definition should stand at `stoppedMillis`, because a wait that is due ends. */
export const replay = Effect.fnUntraced(
  function*(definition: Definition, saved: SavedRun.SavedRun): Effect.fn.Return<Replayed> {
    const before = SavedRun.journalOf(saved)
    const journal = SavedRun.journalOf({ ...saved, steps: saved.steps.map(notRunning) })
    journal.result = undefined
    const inBody = <A>(effect: Effect.Effect<A>): Effect.Effect<A> => Effect.setContext(effect, definition.context)
    const ended = yield* inBody(DryRun.run(definition, journal))
    const replayed = replayedOf(ended, before)
    const exit = ended.outcome._tag === "Finished" ? yield* inBody(encoded(definition, ended.exit!)) : undefined
    const difference = differenceOf(before, replayed, exit, ended)
    return difference === undefined ? replayed : { ...replayed, difference }
  }
)

/** Otherwise an attempt that worked during the save would count as lost in a crash. */
export const notRunning = (entry: Format.Entry): Format.Entry =>
  entry.attempts?.isRunning === true ? { ...entry, attempts: { ...entry.attempts, isRunning: undefined } } : entry

const replayedOf = ({ exit, open, outcome }: DryRun.Ended, before: Journal): Replayed => {
  const waits = open.map(({ kind, name }) => ({ kind, name }))
  switch (outcome._tag) {
    case "Finished":
      return Exit.isSuccess(exit!)
        ? { status: "completed", result: exit.value, waits }
        : { status: "failed", error: errorOf(exit!.cause), waits }
    case "Continued":
      return { status: "running", result: outcome.restart.payload, waits }
    case "Blocked": {
      // The defect of a compensation follows the failure of the body.
      const died = exit && Exit.isFailure(exit) ? exit.cause.reasons.findLast(Cause.isDieReason) : undefined
      const isCause = died !== undefined && outcome.reason.endsWith(Exits.reasonOf(Cause.fromReasons([died])))
      return { status: "blocked", error: isCause ? died.defect : new Error(outcome.reason), waits }
    }
    case "Suspended": {
      if (outcome.pause !== undefined) return { status: outcome.pause.status, error: outcome.pause.error, waits }
      const failed = open.find(({ attempts }) => attempts?.error !== undefined)
      if (failed === undefined) return { status: open.every(isWait) ? "suspended" : "running", waits }
      const isPaused = Format.statusOf(before.result, before.head) === "paused"
      return { status: isPaused ? "paused" : "suspended", error: lastErrorOf(failed.attempts!), waits }
    }
  }
}

const isWait = ({ child, kind, waitsFor }: Format.Entry): boolean =>
  kind === "event" || kind === "sleep" || child !== undefined || waitsFor !== undefined

const errorOf = (cause: Cause.Cause<unknown>): unknown =>
  Cause.hasInterruptsOnly(cause) ? new Error("the run was interrupted") : Cause.squash(cause)

/** The step does not run, so its error has only what the runner has stored. */
const lastErrorOf = ({ error, stack = error }: Format.Attempts): Error => Object.assign(new Error(error), { stack })

const encoded = ({ workflow }: Definition, exit: Exits.Any): Effect.Effect<Exits.Json> =>
  Effect.catchCause(
    Effect.map(Exits.encode(workflow, exit), (json) => JSON.parse(JSON.stringify(json)) as Exits.Json),
    (cause) => Effect.succeed(Exits.ofEncoded(Exit.failCause(cause)))
  )

const differenceOf = (
  before: Journal,
  replayed: Replayed,
  exit: Exits.Json | undefined,
  { open, outcome }: DryRun.Ended
): string | undefined => {
  const { head, result } = before
  const status = Format.statusOf(result, head)
  if (outcome._tag === "Blocked") return `the replay is blocked: ${outcome.reason}`
  // Such a run may be ahead of its journal.
  if (status === "running") return undefined
  const waits = OpenSteps.entriesOf(before).filter((entry) => OpenSteps.has(before, entry))
  const hasStopped = status === "blocked" || (result?._tag === "Suspended" && result.failed === true)
  const was = result?._tag === "Complete"
    ? textOf(result.exit)
    : hasStopped
    ? `is ${status}: ${head?.reason}`
    : waitsFor(waits)
  const is = exit !== undefined
    ? textOf(exit)
    : outcome._tag !== "Suspended"
    ? "continues with its next round"
    : outcome.pause !== undefined
    ? `is ${outcome.pause.status}: ${Exits.reasonOf(Cause.die(outcome.pause.error))}`
    : waitsFor(open)
  const isSame = result?._tag === "Complete"
    ? isDeepStrictEqual(result.exit, exit)
    : replayed.status === status && waitsLikeBefore(open, waits)
  return isSame || was === is ? undefined : `the saved run ${short(was)}, but the replay ${short(is)}`
}

/** The journal of a paused run does not show which of its open steps have lost a race. */
const waitsLikeBefore = (open: ReadonlyArray<Format.Entry>, before: ReadonlyArray<Format.Entry>): boolean =>
  open.length > 0 && new Set(open.map(Format.keyOf)).isSubsetOf(new Set(before.map(Format.keyOf)))

const waitsFor = (open: ReadonlyArray<Format.Entry>): string =>
  `waits for ${open.map(({ kind, name }) => `the ${kind} "${name}"`).join(" and ") || "a resume"}`

/** A failure is known by its message, because its stack has the files of another machine. */
const textOf = (exit: Exits.Json): string => {
  if (exit._tag === "Success") return `has the result ${JSON.stringify(exit.value ?? null)}`
  const first = exit.cause.find(({ _tag }) => _tag !== "Interrupt")
  if (first?._tag === "Die") return `has died: ${Exits.reasonOf(Cause.die(Codecs.decodeDefect(first.defect ?? null)))}`
  return first?._tag === "Fail"
    ? `has failed with ${JSON.stringify(first.error, (field, value) => field === "stack" ? undefined : value)}`
    : "was interrupted"
}

const short = (text: string): string =>
  text.length > Limits.reasonLengthMax ? `${text.slice(0, Limits.reasonLengthMax)}…` : text
