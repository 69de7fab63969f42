/** The ids and payloads of users as cells of one line, in which a terminal finds nothing to execute. */
import type { Answer } from "../Answer.ts"
import * as Limits from "../Limits.ts"
import * as Text from "../terminal/Text.ts"

export const text = (given: string): string => Text.oneLine(Text.encode(given))

/** `JSON.stringify` leaves these control characters as they are. */
export const json = (value: unknown): string =>
  JSON.stringify(value ?? null).replace(
    /[\u007f-\u009f\u2028\u2029]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`
  )

export const shortJson = (value: unknown): string => shortened(json(value))

/** An encoded `Error` is shown as its message. */
export const error = (value: unknown): string => {
  const message = (value as { readonly message?: unknown } | null | undefined)?.message ?? value
  return typeof message === "string" && message !== "" ? text(message) : json(value)
}

export const shortError = (value: unknown): string => shortened(error(value))

const shortened = (cell: string): string =>
  cell.length <= Limits.shownJsonLengthMax ? cell : `${cell.slice(0, Limits.shownJsonLengthMax - 3).toWellFormed()}...`

/** A timer may be due after the last day that a `Date` has. */
export const time = (millis: number | undefined): string =>
  millis === undefined ? "" : (new Date(millis).toJSON() as string | null) ?? "never"

/** A row for each item. In the simple format, tabs separate the cells. */
export const table = <A>(
  items: ReadonlyArray<A>,
  columns: Readonly<Record<string, (item: A) => string>>
): Omit<Answer, "json"> & { readonly simple: string } => {
  const rows = items.map((item) => Object.values(columns).map((cellOf) => cellOf(item)))
  return { simple: rows.map((row) => `${row.join("\t")}\n`).join(""), head: Object.keys(columns), rows }
}
