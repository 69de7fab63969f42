/** The fields that a stored error keeps, as a defect (`Causes.ts`) and as a value (`ErrorValues.ts`). */
import { Schema } from "effect"
import { isError } from "../Builtins.ts"
import * as Limits from "../Limits.ts"

export type Fields = Readonly<Record<string, unknown>>

/** Other fields may have secrets, such as the headers of a request. */
const codes = ["code", "status", "statusCode"]

export const codesOf = (error: object): Fields =>
  Object.fromEntries(
    codes.map((name) => [name, Reflect.get(error, name)]).filter(([, code]) =>
      typeof code === "string" || Number.isFinite(code)
    )
  )

/** The lengths to which the messages of an error are cut, in turn, until it fits. The last one is enough for all its inner errors. */
export const messageLengths: ReadonlyArray<number> = [Limits.defectLengthMax, Limits.defectLengthMax / 4, 512]

export const cut = (message: string, lengthMax: number): string =>
  message.length <= lengthMax ? message : `${message.slice(0, lengthMax).toWellFormed()}…`

export const ownOf = (error: Error, lengthMax: number): Fields => ({
  name: error.name,
  message: typeof error.message === "string" ? cut(error.message, lengthMax) : "",
  ...codesOf(error)
})

/** The cause and the inner errors, as `encode` writes them. */
export const innerOf = (error: Error, encode: (inner: unknown) => unknown): Fields => {
  const { cause, errors } = error as Error & { readonly errors?: unknown }
  const hasErrors = Array.isArray(errors) && (error instanceof AggregateError || errors.some(isError))
  return {
    ...cause !== undefined && { cause: encode(cause) },
    ...hasErrors && { errors: errors.slice(0, Limits.innerErrorsMax).map((one) => encode(one)) }
  }
}

const encodeDefect = Schema.encodeExit(Schema.toCodecJson(Schema.Defect()))

/** The JSON of a thrown value or a cause that is no `Error`. */
export const encodeOther = (value: unknown, lengthMax: number): unknown => {
  if (typeof value === "string") return cut(value, lengthMax)
  const exit = encodeDefect(value)
  return exit._tag === "Success" ? exit.value : { name: "Error", message: "a value that is no JSON" }
}

/** Gives the fields to `error`. The cause and the inner errors are decoded already. */
export const restore = (
  fields: Fields,
  error: Error = Array.isArray(fields.errors)
    ? new AggregateError([], String(fields.message))
    : new Error(String(fields.message))
): Error => {
  if (typeof fields.name === "string" && fields.name !== error.name) error.name = fields.name
  for (const name of ["cause", "errors"]) {
    if (fields[name] === undefined) continue
    Object.defineProperty(error, name, { value: fields[name], writable: true, configurable: true })
  }
  return Object.assign(error, codesOf(fields))
}

/** Whether this JSON is short enough for a stored error. */
export const fits = (json: unknown): boolean => JSON.stringify(json).length <= Limits.defectLengthMax
