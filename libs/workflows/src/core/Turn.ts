/** One turn of a body. `Turns.ts` has its rules. */
import type * as Format from "../journal/Format.ts"
import type { Edits } from "../journal/Labels.ts"
import type { Input } from "./Input.ts"
import type { Step } from "./Step.ts"

/**
 * - `new`: the body has not come so far before.
 * - `exact`: it is stored, so the body must ask for the same.
 * - `loose`: the body has had it, but the journal does not show all that it has asked for. An older layout or a restart leaves these.
 */
export type Kind = "new" | "exact" | "loose"

/** Mutable, owned by the core. */
export class Turn {
  readonly kind: Kind
  readonly position: number
  /** What the clock of the body shows. */
  readonly at: number
  /** The result that opens it, or a memo. */
  readonly entry: Format.Entry
  readonly step: Step | undefined
  /** The steps without an entry that the body has asked for. */
  readonly asked: Array<Step> = []
  /** A step of it may have begun without an entry, before the layout 5. */
  mayHideWork = false
  labels: Edits | undefined
  /** Why schemas have refused payloads of the body. */
  refused: Array<string> | undefined
  end: Extract<Input, { readonly _tag: "BodyEnded" | "FinalizersEnded" }> | undefined
  /** Why the code does not fit the journal. */
  mismatch: string | undefined
  /** The body has got the interrupt of its run as an error. */
  isThrown = false
  isClosed = false

  constructor(kind: Kind, entry: Format.Entry, at: number, step?: Step) {
    this.kind = kind
    this.position = entry.position ?? 0
    this.at = at
    this.entry = entry
    this.step = step
  }
}
