/** Which steps a restart keeps, and whether they still find their work afterwards. */
import { numberOf } from "../core/Numbering.ts"
import * as Format from "../journal/Format.ts"

/**
 * Whether an operator's restart keeps an entry from `first` on. `first` is undefined for a restart from the beginning.
 *
 * An open step keeps its idempotency key, because one of its attempts may have taken effect. A marker keeps what earlier steps have seen.
 * A step that has succeeded beside the first dropped one does not depend on it.
 */
export const isKept = (entry: Format.Entry, first: Format.Entry | undefined): boolean => {
  if (entry.exit === undefined) return entry.attempts !== undefined
  if (first === undefined || entry === first) return false
  return entry.kind === "marker"
    ? entry.startedAt <= first.startedAt
    : entry.exit._tag === "Success" && hasWorkedBeside(entry, first)
}

/** A later result with an earlier time shows that the clock was set back, unless `first` was added. Then only the positions count. */
const hasWorkedBeside = (entry: Format.Entry, first: Format.Entry): boolean =>
  first.isAdded !== true && entry.position! > first.position! && entry.endedAt! < first.endedAt!
    ? Format.askedAfterOf(entry) < first.position!
    : entry.startedAt < first.endedAt!

/**
 * A kept step that another branch may get after a restart. Steps with one name get their numbers in the order in which the body asks:
 *
 *     Each item has "price" and then "charge". If the first "price" is repeated, it ends last, and the second item gets the first "charge".
 *
 * @param all in the order of their results
 */
export const crossed = (all: ReadonlyArray<Format.Entry>, from: string | undefined): Format.Entry | undefined => {
  const at = from === undefined ? 0 : all.findIndex((entry) => Format.keyOf(entry) === from)
  const first = from === undefined ? undefined : all[at]
  const dropped = new Set(all.slice(at).filter((entry) => !isKept(entry, first)))
  const results = new Map(all.map((entry) => [entry.position, entry]))
  /** The result that has led to this ask. */
  const causeOf = (entry: Format.Entry): Format.Entry | undefined => results.get(Format.askedAfterOf(entry))
  const delayed = new Set<Format.Entry | undefined>()
  for (const entry of all) if (dropped.has(causeOf(entry)!) || delayed.has(causeOf(entry))) delayed.add(entry)
  const isInTurn = (earlier: Format.Entry, later: Format.Entry): boolean => {
    const root = causeOf(earlier)!
    let cause = causeOf(later)
    while (cause !== undefined && cause.position! > root.position!) cause = causeOf(cause)
    return cause === root
  }
  const steps = all.filter(({ isUndo, kind }) => kind === "step" && isUndo !== true)
  for (const family of Map.groupBy(steps, ({ name }) => name.replace(/#\d+$/, "")).values()) {
    family.sort((one, other) => numberOf(one) - numberOf(other))
    const moved = family.findIndex((one, index) =>
      delayed.has(one) && index + 1 < family.length && !isInTurn(one, family[index + 1]!)
    )
    const kept = moved < 0 ? undefined : family.slice(moved).find((one) => !dropped.has(one))
    if (kept !== undefined) return kept
  }
  return undefined
}
