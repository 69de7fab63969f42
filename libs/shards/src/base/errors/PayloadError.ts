import { Printing } from "@dkv/protocol/internal"
import { Data, Formatter, SchemaIssue } from "effect"
import * as Limits from "../Limits.ts"

/** A payload does not fit its schema or is too large, so nothing was sent. With Effect, it is a defect. */
export class PayloadError extends Data.TaggedError("PayloadError")<{
  readonly message: string
  readonly issues: ReadonlyArray<{ readonly path: ReadonlyArray<string | number>; readonly message: string }>
}> {
  static {
    Printing.asError(this)
  }
}

export const payloadError = (title: string, issue: SchemaIssue.Issue, details?: string): PayloadError => {
  const issues = SchemaIssue.makeFormatterStandardSchemaV1()(issue).issues.slice(0, Limits.batchMax)
    .map(({ message, path = [] }) => ({ path: path.map(partOf), message }))
  const lines = issues.map(({ message, path }) => path.length === 0 ? message : `${path.join(".")}: ${message}`)
  return new PayloadError({
    message: `the payload of ${title} does not fit its schema: ${details ?? lines.join("; ")}`,
    issues
  })
}

/** A library may give any key of a map, or null for an element of a set. */
const partOf = (key: unknown): string | number =>
  Number.isSafeInteger(key)
    ? key as number
    : typeof key === "object" && key !== null
    ? Formatter.format(key)
    : String(key)
