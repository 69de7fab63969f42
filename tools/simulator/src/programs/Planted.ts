/** Bugs that the generated programs have to find, and the search for one. `../Planted.ts` explains the form. */
import { Effect, Stream } from "effect"
import { ChildProcess, ChildProcessSpawner } from "effect/process"
import * as Patched from "../Patched.ts"
import type { Patch } from "../Planted.ts"
import type { Rule } from "./model/Rules.ts"

export interface Bug extends Patch {
  readonly breaks: Rule
}

const workflows = "libs/workflows/src"

export const planted: ReadonlyArray<Bug> = [
  {
    name: "accept a replay that lacks a recorded step",
    breaks: "exact",
    file: `${workflows}/core/Cursor.ts`,
    find: "if (turn === undefined ? isRequired(entry) : !isOptional)",
    replace: "if (turn === undefined && isRequired(entry))"
  },
  {
    name: "give each pass another seed",
    breaks: "exact",
    file: `${workflows}/body/Body.ts`,
    find: "const { journal: { seed }, turn: { at, entry, position } } = this.state",
    replace: "const { turn: { at, entry, position } } = this.state, seed = this.seed = undefined"
  },
  {
    name: "give a replay the present time",
    breaks: "exact",
    file: `${workflows}/core/Turns.ts`,
    find: "const at = kind === \"new\" ? now : turnAt",
    replace: "const at = kind !== \"loose\" ? now : turnAt"
  },
  {
    name: "let a body send a request",
    breaks: "exact",
    file: `${workflows}/turns/Requests.ts`,
    find: `!guards.some((isRefused) => isRefused("calls fetch", fetch))`,
    replace: "true"
  },
  {
    name: "let a body wait for a foreign promise",
    breaks: "stuck",
    file: `${workflows}/core/Turns.ts`,
    find: "!steps.isAwaited && !rest.waitsForever",
    replace: "!steps.isAwaited && rest.waitsForever"
  },
  {
    name: "forget the results that a body has not waited for",
    breaks: "undone",
    file: `${workflows}/core/StepStarts.ts`,
    find: "state.left.set(step.key, step)",
    replace: "void step"
  },
  {
    name: "undo a run without a compensation that it cannot reach",
    breaks: "undone",
    file: `${workflows}/core/LateResults.ts`,
    find: "compensation!.isUnreached()",
    replace: "!compensation"
  },
  {
    name: "cut off the steps beside a failure",
    breaks: "undone",
    file: `${workflows}/core/StepStarts.ts`,
    find: "outlastsBody === true || goesOn)",
    replace: "outlastsBody === true || (goesOn && !hasFailed))"
  },
  {
    name: "answer since with true in a recorded turn",
    breaks: "blocked",
    file: `${workflows}/core/Guards.ts`,
    find: "turn.kind === \"new\" || state.assumed.has(name)",
    replace: "turn.position >= 0"
  },
  {
    name: "let the loser of a race take an event",
    breaks: "eventKept",
    file: "libs/runtime/src/promise/Event.ts",
    find: "bridge.withdraw(operation)",
    replace: "void operation"
  },
  {
    name: "let a wait with match take any event",
    breaks: "match",
    file: `${workflows}/steps/WaitFilters.ts`,
    find: "return Boolean(answer)",
    replace: "return true"
  },
  {
    name: "interrupt a child that another run awaits",
    breaks: "spared",
    file: `${workflows}/steps/Children.ts`,
    find: "for (const other of yield* parentsOf(store, child)) {",
    replace: "for (const other of [parent]) {"
  },
  {
    name: "fail at a bug although the workflow pauses",
    breaks: "slip",
    file: `${workflows}/body/Errors.ts`,
    find: "style === \"plain\" ? \"fail\" : \"pause\"",
    replace: "\"fail\""
  },
  {
    name: "skip a catch at an interrupt",
    breaks: "cleanup",
    file: `${workflows}/body/Body.ts`,
    find: "journal.interruptMode ?? this.driver?.onInterrupt",
    replace: `journal.interruptMode ?? "undo"`
  },
  {
    name: "let the loser of a race pause its run",
    breaks: "pause",
    file: "libs/runtime/src/promise/Step.ts",
    find: "() => operation.consumers.isAbandoned",
    replace: "() => false"
  },
  {
    name: "resume a reader at the start of its chunk",
    breaks: "reader",
    file: "libs/shards/src/streams/Reader.ts",
    find: "values.slice(-(last - first + 1))",
    replace: "values.slice(Math.min(0, first))"
  },
  {
    name: "give all attempts one id",
    breaks: "attempts",
    file: "libs/shards/src/streams/Writing.ts",
    find: "source.firsts.set(name, old.last + 1)",
    replace: "source.firsts.set(name, 1)"
  },
  {
    name: "let a stopped step work on",
    breaks: "stopped",
    file: `${workflows}/core/Aborts.ts`,
    find: `if (step.state === "working") state.act({ _tag: "Abort", step })`,
    replace: "void state"
  },
  {
    name: "set the labels again in a replay",
    breaks: "labelBack",
    file: `${workflows}/steps/LabelsAndLog.ts`,
    find: `(!body.isInTurn() || turn.kind !== "new")`,
    replace: "(!body.isInTurn() || !turn)"
  },
  {
    name: "keep the place of a finished run",
    breaks: "place",
    file: `${workflows}/owner/PassOutcomes.ts`,
    find: "if (ticket !== undefined) yield* run.shared.limiter.release(run.lock, ticket)",
    replace: ""
  },
  {
    name: "give the place of a run up at continueWith",
    breaks: "limit",
    file: `${workflows}/owner/OwnedRun.ts`,
    find: "if (!Restarts.isContinued(journal) && !Restarts.isOvertaken(journal)) yield* Admission.leave(loaded)",
    replace: "if (!Restarts.isOvertaken(journal)) yield* Admission.leave(loaded)"
  },
  {
    name: "ignore the pause that an error asks for",
    breaks: "retryAfter",
    file: `${workflows}/body/Task.ts`,
    find: "RetryAfter.of(Cause.squash(cause))",
    replace: "RetryAfter.of(undefined)"
  },
  {
    name: "give the event of a replacement to the old run",
    breaks: "sides",
    file: `${workflows}/starts/StartRequests.ts`,
    find: `if (ifExists !== "replace" && carried !== undefined) EventQueue.add(`,
    replace: "if (carried !== undefined) EventQueue.add("
  },
  {
    name: "forget the starts that wait when a run finishes",
    breaks: "carried",
    file: `${workflows}/owner/PassOutcomes.ts`,
    find: " || journal.unread.all.some((event) => isPending(event, journal.start))",
    replace: ""
  },
  {
    name: "free a slot whose lines are needed",
    breaks: "once",
    file: "libs/shards/src/storage/JournalSlots.ts",
    find: "{ json, revision, slot })\n        slot.users++",
    replace: "{ json, revision, slot: { ...slot, users: Infinity } })"
  },
  {
    name: "recover a direct start without its message",
    breaks: "stuck",
    file: `${workflows}/journal/SharedJournal.ts`,
    find: "if: [Transaction.isMissing(pending)]",
    replace: "if: [Transaction.isMissing(stored.key)]"
  }
]

/** Runs up to `count` programs with the bug. Returns the line of the first failure of its rule. */
export const search = Effect.fnUntraced(function*(bug: Bug, seed: number, count: number) {
  const spawner = yield* ChildProcessSpawner.ChildProcessSpawner
  const command = [yield* Patched.program(bug, "programs/main.ts"), `--seed=${seed}`, `--count=${count}`, "--shrink=0"]
  const { stdout } = yield* spawner.spawn(ChildProcess.make(process.execPath, command, { stderr: "inherit" }))
  return yield* stdout.pipe(
    Stream.decodeText(),
    Stream.splitLines,
    Stream.filter((line) => line.includes(`, ${bug.breaks}: `)),
    Stream.runHead
  )
}, Effect.scoped)
