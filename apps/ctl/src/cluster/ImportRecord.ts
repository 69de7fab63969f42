/** What all formats of `import` have in common. */
import { Result } from "effect"
import * as Limits from "../Limits.ts"

export interface Pair {
  readonly key: Uint8Array
  readonly value: Uint8Array
  readonly ttlMillis?: number
}

/** A pair of the input. */
export interface ImportRecord extends Pair {
  /** What is lost of it. Many records can have the same warning. */
  readonly warnings: ReadonlyArray<string>
}

export type Fields = Readonly<Record<string, unknown>>

export const isObject = (json: unknown): json is Fields =>
  typeof json === "object" && json !== null && !Array.isArray(json)

/** Undefined if the text is not JSON. */
export const parse = (text: string): unknown => Result.getOrUndefined(Result.try((): unknown => JSON.parse(text)))

/** A warning for each field that is not among the known ones. */
export const unknownFields = (fields: Fields, known: ReadonlyArray<string>): ReadonlyArray<string> =>
  Object.keys(fields).filter((name) => !known.includes(name)).map((name) =>
    `the field ${JSON.stringify(name.slice(0, Limits.fieldCharactersMax))} is unknown, and is not imported`
  )

/** The same record, or why members would refuse it. */
export const checked = (record: ImportRecord): Result.Result<ImportRecord, string> =>
  record.key.length > Limits.keyBytesMax
    ? Result.fail(`the key has ${record.key.length} bytes, at most ${Limits.keyBytesMax} are allowed`)
    : record.value.length > Limits.valueBytesMax
    ? Result.fail(`the value has ${record.value.length} bytes, at most ${Limits.valueBytesMax} are allowed`)
    : Result.succeed(record)
