/**
 * How far a body has followed its journal, and whether its code fits. A step is known by its kind and its name, and a repeated name by
 * its number (`Numbering.ts`). The code does not fit if:
 *
 * 1. a recorded turn ends, and the body has not asked for one of its steps. It may ask earlier.
 * 2. a recorded turn asks for a step that the journal lacks, or draws more or fewer random values.
 * 3. the payload of a call or a message has changed, unless that has ended and is the only one of its name.
 * 4. a step has the digest that another, changed record of its name had.
 *
 * A loose turn may ask for more, and later. Nothing begins before the end of the replay, so that is safe too.
 */
import * as Format from "../journal/Format.ts"
import type { Journal } from "../journal/Journal.ts"
import * as OlderEntries from "../journal/OlderEntries.ts"
import { numberOf, withoutNumber } from "./Numbering.ts"
import type { Request } from "./Step.ts"

export class Cursor {
  /** The keys that the body has asked for. */
  readonly taken: Set<string> = new Set()
  /** The journal has all steps that the turns up to this position have asked for. */
  readonly sealed: number = -1
  /** The position of the last result of the body when this pass began. */
  readonly lastOfBody: number = 0

  /** The entries that the code must take, the last one first. */
  private readonly required: Record<"body" | "undo", Array<Format.Entry>> = { body: [], undo: [] }
  /** The results whose turns are stored, and that the body has not got. The last one comes first. */
  private readonly turns: Array<Format.Entry> = []
  /** The last turn that an open entry shows. */
  private readonly lastAsking: number = -1
  private readonly lastOfUndo: number = 0
  private lastPosition = 0
  /** By kind and name: the digests of the records that the code has asked for with another one. */
  private changed: Map<string, Set<string>> | undefined
  /** The same for those that rule 3 has let pass. */
  private tolerated: Set<string> | undefined

  constructor(journal: Journal) {
    if (journal.entries.size === 0) return
    const isRequired = OlderEntries.requirement(journal)
    for (const entry of journal.entries.values()) {
      const { askedAfter = -1, exit, isLate, isOptional, isUndo, kind, next, position = 0, turn } = entry
      this.lastPosition = Math.max(this.lastPosition, position)
      if (isUndo) this.lastOfUndo = Math.max(this.lastOfUndo, position)
      else if (!isLate) this.lastOfBody = Math.max(this.lastOfBody, position)
      if (exit === undefined) this.lastAsking = Math.max(this.lastAsking, turn ?? askedAfter)
      if (turn === undefined ? isRequired(entry) : !isOptional) this.required[isUndo ? "undo" : "body"].push(entry)
      if (next === undefined || (kind === "marker" ? entry.name.endsWith(Format.turnMemos.finish) : isOptional)) {
        continue
      }
      this.sealed = Math.max(this.sealed, position)
      if (kind !== "marker") this.turns.push(entry)
    }
    const last = Number.MAX_SAFE_INTEGER
    for (const all of [this.required.body, this.required.undo]) {
      all.sort((one, other) =>
        (other.turn ?? last) - (one.turn ?? last) || (other.position ?? last) - (one.position ?? last)
      )
    }
    this.turns.sort((one, other) => other.position! - one.position!)
  }

  /** The first recorded step that the code has not asked for, of the turns up to this one. */
  missing(isUndo: boolean, turn = Infinity): Format.Entry | undefined {
    const entries = this.required[isUndo ? "undo" : "body"]
    while (entries.length > 0 && this.taken.has(Format.keyOf(entries.at(-1)!))) entries.pop()
    return entries.length > 0 && (entries.at(-1)!.turn ?? Infinity) <= turn ? entries.at(-1) : undefined
  }

  /** Takes the next result with a stored turn before this position. The body has not waited for it. */
  passedBefore(position: number, isUndo: boolean): Format.Entry | undefined {
    const entry = this.turns.at(-1)
    if (entry === undefined || entry.position! > position || (entry.isUndo === true && !isUndo)) return undefined
    this.turns.pop()
    return entry.position === position ? undefined : entry
  }

  /** Whether the journal shows nothing that the body has done in this turn, or after it. */
  endsAt(position: number, isUndo: boolean): boolean {
    return position > Math.max(this.sealed, this.lastAsking) &&
      position >= (isUndo ? this.lastOfUndo : this.lastOfBody) && this.missing(isUndo) === undefined
  }

  nextPosition(): number {
    return ++this.lastPosition
  }

  /** Why this step does not fit, by rules 3 and 4. */
  compare(request: Request, recorded: Format.Entry | undefined): string | undefined {
    const { digest, kind, name } = request
    const isChanged = recorded?.digest !== undefined && recorded.digest !== digest
    if (digest === undefined || (!isChanged && this.changed === undefined)) return undefined
    const group = `${kind}/${withoutNumber(name)}`
    const displaced = this.changed?.get(group) ?? new Set()
    if (displaced.has(digest)) return `its code has moved the work of an earlier ${kind} to the ${kind} "${name}"`
    if (isChanged) (this.changed ??= new Map()).set(group, displaced.add(recorded.digest!))
    if (kind === "step") return undefined
    if (isChanged && recorded.turn !== undefined) (this.tolerated ??= new Set()).add(group)
    const isAlone = numberOf(request) === 1 && recorded?.exit !== undefined
    return this.tolerated?.has(group) === true && !isAlone
      ? `its code has changed the payload of the ${kind} "${withoutNumber(name)}", or has added one before it`
      : undefined
  }
}
