/**
 * An interrupted body still gets the results of its running steps, and its next steps never begin. One of those may be a cleanup:
 *
 *     In `try { await work } finally { await unlock }`, the interrupt comes during `work`. The body then waits for `unlock`.
 *
 * A dry replay shows that. It throws the interrupt in the place of that result, and the body asks for the same step. With the mode `throw`,
 * that step is _spared_, and runs as usual. The next dry replay has its real result, and so finds the second step of the block.
 */
import { Effect } from "effect"
import { choiceOfMode } from "../body/AsyncDriver.ts"
import type { Body } from "../body/Body.ts"
import { nameOf, Numbering, withoutNumber } from "../core/Numbering.ts"
import { type Step, titleOf } from "../core/Step.ts"
import * as Format from "../journal/Format.ts"
import { Journal } from "../journal/Journal.ts"
import * as DryRun from "../pass/DryRun.ts"
import { again } from "../pass/Pass.ts"
import { textOf } from "../turns/Surroundings.ts"
import type { Loaded } from "./PassOutcomes.ts"

/** Comes before the undoing. Returns true if it has ended the pass. */
export const spare = Effect.fnUntraced(function*({ journal, rows, writer }: Loaded, body: Body) {
  if (journal.isUndoing || !body.mayCatch || body.interruptMode === "undo") return false
  const cut = body.state.steps.in.parked.values().filter((step) => isCut(journal, step)).toArray()
  if (cut.length === 0) return false
  const spared = journal.inOrder.filter(({ isSpared }) => isSpared)
  const from = [...spared, ...cut.map(({ entry }) => entry)].reduce(
    (first, { turn = first }) => Math.min(first, turn),
    Infinity
  )
  const { open } = yield* DryRun.run(body.dependencies.definition, thrownAt(journal, from))
  const asked = new Set(open.map(workOf))
  const cleanups = cut.filter(({ entry }) => asked.has(workOf(entry)))
  if (cleanups.length === 0) return false
  if (body.interruptMode === undefined) {
    const text = `has come to ${
      titleOf(cleanups[0]!)
    } after its interrupt, in a finally or behind a catch. ${choiceOfMode}`
    body.pause(new Error(textOf(body.driver!.lineOf(cleanups[0]!.request.digest), text)))
    return true
  }
  for (const { entry } of cleanups) {
    writer.add({ fill: (changes) => rows.putEntry(changes, { ...entry, isSpared: true }) })
  }
  yield* writer.flush()
  body.host.input(again)
  return true
})

/** Whether the body has asked for this step after a result, and the interrupt has kept it from beginning. */
const isCut = ({ entries }: Journal, { entry, isAwaited, key, request }: Step): boolean =>
  isAwaited && request.wait === undefined && (entry.turn ?? 0) > 0 && entry.isSpared !== true &&
  (!entries.has(key) || (entry.kind === "child" && (entry.child ?? entry.exit) === undefined))

/** A copy of the journal, in which the body gets its interrupt in the place of the result at this position. */
const thrownAt = (journal: Journal, position: number): Journal => {
  const copy = new Journal(journal.revision)
  const numbering = new Numbering()
  copy.start = journal.start
  copy.head = { status: "running", ...journal.head, undoing: { hasCompensations: true } }
  for (const [name, event] of journal.events) copy.events.set(name, event)
  copy.events.set(Format.control.throw, journal.events.get(Format.control.interrupt)!)
  copy.set({ ...Format.memo(Format.turnMemos.undo, 0, { position }), isThrown: true, isUndo: true })
  for (const entry of journal.inOrder) {
    const { exit, kind } = entry
    if (entry.isSpared && exit !== undefined) {
      const name = `undo: ${withoutNumber(entry.name)}`
      const own = kind === "child" ? entry.name : nameOf(name, numbering.next({ kind, name }))
      copy.set({ ...Format.loosened(entry), name: own, digest: undefined, isUndo: true })
    } else if ((entry.turn ?? 0) < position) {
      copy.set(
        (entry.position ?? 0) < position ? entry : { ...entry, isLate: true, next: undefined, position: undefined }
      )
    }
  }
  return copy
}

const workOf = ({ kind, name }: Format.Entry): string => `${kind}/${withoutNumber(name).replace(/^undo: /, "")}`
