/** The values of the async API as JSON: all that `Json.ts` takes, and errors. */
import { Result } from "effect"
import * as ErrorFields from "./ErrorFields.ts"
import { Failure } from "./Failure.ts"
import * as Json from "../Json.ts"
import * as Limits from "../Limits.ts"

/** Throws `Json.Refused`, but never for an error or a part of one. */
export const encode = (value: unknown): unknown => Json.encode(value, encodeError)

export const decode = (json: unknown): unknown => Json.decode(json, decodeError)

/** A `Failure` often has its cause in its data too. So an error is written each time, unless it is within itself. */
const encodeError = (outermost: Error): unknown => {
  let count = 0
  const write = (error: unknown, parents: ReadonlyArray<Error>): unknown => {
    if (!(error instanceof Error)) return Json.encode(ErrorFields.encodeOther(error))
    const own = ErrorFields.ownOf(error)
    const short = {
      ...error instanceof Failure && { _tag: error._tag },
      ...own,
      message: own.message.slice(0, Limits.defectLengthMax),
      ...Json.errorMark
    }
    if (parents.includes(error) || ++count > Limits.innerErrorsMax) return short
    const writeInner = (inner: unknown): unknown => write(inner, [...parents, error])
    const withInner = { ...short, ...ErrorFields.innerOf(error, writeInner) }
    const data = error instanceof Failure
      ? Result.getOrNull(Result.try(() => Json.encode(error.data, writeInner)))
      : null
    return [{ ...withInner, ...data !== null && { data } }, withInner].find(ErrorFields.fits) ?? short
  }
  return write(outermost, [])
}

const decodeError = (fields: ErrorFields.Fields): Error =>
  ErrorFields.restore(fields, fields._tag === "Failure" ? new Failure(String(fields.message), fields.data) : undefined)
