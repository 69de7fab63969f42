/**
 * Finds a rollback behind a guard. The older code may have a later step with the name of the guarded one, and would take its record:
 *
 *     journal:  since "fee", debit(fee), wait "Paid"
 *     code:     wait "Paid", debit(price)
 *
 * The missing guard alone shows nothing, because newer code drops it too. But that code takes the record in its turn.
 */
import * as Format from "../journal/Format.ts"
import type { Journal } from "../journal/Journal.ts"

/** `asked` are the markers of the code. It has taken the `overtaken` records only after a step that had followed them. */
export const mismatchOf = (
  { entries }: Journal,
  asked: ReadonlySet<string>,
  overtaken: ReadonlySet<Format.Entry>
): string | undefined => {
  if (overtaken.size === 0) return undefined
  const steps = entries.values().filter(({ isOptional }) => isOptional !== true).toArray()
  for (const marker of entries.values().filter((entry) => isTrueMarker(entry) && !asked.has(entry.name))) {
    const later = steps.filter(({ startedAt }) => startedAt >= marker.startedAt)
    const firstAt = later.reduce((first, { startedAt }) => Math.min(first, startedAt), Infinity)
    const guarded = new Set(later.filter(({ startedAt }) => startedAt === firstAt).map(withoutNumber))
    const taken = later.find((entry) => overtaken.has(entry) && guarded.has(withoutNumber(entry)))
    if (taken === undefined) continue
    return `its code lacks since("${marker.name}"), and asks for the recorded ${taken.kind} "${taken.name}" at a later point. ` +
      "That may be other work with the same name: deploy code that has this guard"
  }
  return undefined
}

const isTrueMarker = (entry: Format.Entry): boolean =>
  entry.kind === "marker" && !Format.isMemo(entry) && entry.exit?._tag === "Success" && entry.exit.value === true

const withoutNumber = ({ kind, name }: Format.Entry): string => Format.keyOf({ kind, name: name.replace(/#\d+$/, "") })
