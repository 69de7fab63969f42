/**
 * An interrupted body still gets the results of its running steps, and its next steps never begin. One of those may be a cleanup:
 *
 *     In `try { await work } finally { await unlock }`, the interrupt comes during `work`. The body then waits for `unlock`.
 *
 * A replay shows that. It throws the interrupt in the place of those results, and the body asks for the same step. The run then takes
 * those results back, so that its next pass throws the interrupt there too. Their steps are still undone.
 */
import { Effect } from "effect"
import type { Body } from "../body/Body.ts"
import { withoutNumber } from "../core/Numbering.ts"
import { type Step, titleOf } from "../core/Step.ts"
import * as Exits from "../journal/Exits.ts"
import * as Format from "../journal/Format.ts"
import { Journal } from "../journal/Journal.ts"
import * as DryRun from "../pass/DryRun.ts"
import { again } from "../pass/Pass.ts"
import type { Loaded } from "./PassOutcomes.ts"

/** Comes before the undoing. Returns true if it has ended the pass. */
export const rescue = Effect.fnUntraced(function*({ journal, rows, writer }: Loaded, body: Body) {
  if (journal.isUndoing || !body.mayCatch || body.interruptMode === "undo") return false
  const cut = body.state.steps.in.parked.values().filter((step) => isCut(journal, step)).toArray()
  if (cut.length === 0) return false
  const from = cut.reduce((first, { entry }) => Math.min(first, entry.turn!), Infinity)
  const later = journal.inOrder.filter(({ position = 0, turn = 0 }) => Math.max(position, turn) >= from)
  const { open } = yield* DryRun.run(body.dependencies.definition, thrownEarlier(journal, later))
  const asked = new Set(open.map(nameOf))
  const cleanup = cut.find(({ entry }) => asked.has(nameOf(entry)))
  if (cleanup === undefined || journal.head?.excused?.includes(cleanup.key) === true) return false
  if (body.finalizers.hasSince(from)) {
    body.pause(new Error(`${titleOf(cleanup)} ${unreachable}`), cleanup.key)
    return true
  }
  // The last one goes first, so a crash leaves a journal that fits the code.
  for (const entry of later.toReversed()) {
    writer.add({
      fill: (changes) =>
        isUnbegunChild(entry) ? rows.removeEntry(changes, entry) : rows.putEntry(changes, withheld(entry, from))
    })
  }
  yield* writer.flush()
  body.host.input(again)
  return true
})

/** Whether the body has asked for this step after a result, and the interrupt has kept it from beginning. */
const isCut = ({ entries }: Journal, { entry, isAwaited, key, parent, request }: Step): boolean =>
  isAwaited && parent === undefined && request.wait === undefined && (entry.turn ?? 0) > 0 &&
  (!entries.has(key) || isUnbegunChild(entry))

const isUnbegunChild = ({ child, exit, kind }: Format.Entry): boolean =>
  kind === "child" && (child ?? exit) === undefined

const withheld = ({ draws: _1, next: _2, position: _3, ...entry }: Format.Entry, from: number): Format.Entry => ({
  ...entry,
  ...entry.exit !== undefined && { isLate: true },
  ...(entry.turn ?? 0) >= from && { isOptional: true, turn: undefined }
})

/** A copy of the journal, in which the body gets its interrupt in the place of these entries. */
const thrownEarlier = (journal: Journal, later: ReadonlyArray<Format.Entry>): Journal => {
  const copy = new Journal(journal.revision)
  const interrupt = journal.events.get(Format.control.interrupt)!
  copy.start = journal.start
  copy.head = { status: "running", ...journal.head, undoing: { hasCompensations: true } }
  for (const entry of journal.entries.values()) copy.set(entry)
  for (const entry of later) {
    if (isUnbegunChild(entry)) copy.entries.delete(Format.keyOf(entry))
    else copy.set(withheld(entry, later[0]!.position!))
  }
  for (const [name, event] of journal.events) copy.events.set(name, event)
  copy.events.set(Format.control.interrupt, { ...interrupt, exit: Exits.success("throw") })
  return copy
}

const nameOf = ({ kind, name }: Format.Entry): string => `${kind}/${withoutNumber(name).replace(/^undo: /, "")}`

const unreachable =
  "is in a finally or behind a catch, but the interrupt has come while the step before it worked, and that has " +
  "added a compensation. Do its work by hand, and resume the run. In the code, put that cleanup into run.undo too"
