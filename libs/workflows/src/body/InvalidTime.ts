/** Decides whether an invalid time or option stops a step, a sleep or a wait. */
import type * as Format from "../journal/Format.ts"
import { Mistake } from "./Task.ts"

/** Throws, unless the journal no longer needs that time or option. An earlier release may have accepted it. */
export const unlessRecorded = (
  entries: ReadonlyMap<string, Format.Entry>,
  { kind, name }: Pick<Format.Entry, "kind" | "name">,
  error: unknown
): void => {
  const entry = entries.get(`${kind}/${name}`)
  if (entry?.exit !== undefined || (kind !== "step" && entry?.dueAt !== undefined)) return
  throw new Mistake(`the ${kind === "event" ? "wait" : kind} "${name}" cannot begin: ${(error as Error).message}`)
}
