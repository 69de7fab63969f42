/** The values of the async API as JSON: all that `Json.ts` takes, and errors. */
import { Result } from "effect"
import { isError } from "../Builtins.ts"
import * as ErrorFields from "./ErrorFields.ts"
import { Failure } from "./Failure.ts"
import * as FailureClasses from "./FailureClasses.ts"
import * as Json from "../Json.ts"
import * as Limits from "../Limits.ts"
import * as StandIns from "./StandIns.ts"

/** Throws `Json.Refused`, but never for an error or a part of one. */
export const encode = (value: unknown): unknown => Json.encode(value, encodeError)

export const decode = (json: unknown): unknown => Json.decode(json, decodeError)

export const isStorable = (value: unknown): boolean => Result.isSuccess(Result.try(() => encode(value)))

/** It cuts the messages of a large error if that saves its data and its causes. */
const encodeError = (error: Error): unknown => {
  const standIn = StandIns.storedOf(error)
  if (standIn !== undefined) return standIn
  const tries: Array<unknown> = []
  for (const messageLengthMax of ErrorFields.messageLengths) {
    const { isWhole, written } = writeError(error, messageLengthMax)
    if (isWhole) return written
    tries.push(written)
  }
  return tries.find(ErrorFields.fits) ?? tries.at(-1)
}

/** A `Failure` often has its cause in its data too. So an error is written each time, unless it is within itself. */
const writeError = (outermost: Error, messageLengthMax: number) => {
  let count = 0
  let isWhole = true
  const write = (error: unknown, parents: ReadonlyArray<Error>): unknown => {
    if (!isError(error)) return Json.encode(ErrorFields.encodeOther(error, messageLengthMax))
    const own = { ...error instanceof Failure && { _tag: error._tag }, ...ErrorFields.ownOf(error, messageLengthMax) }
    // A value may reach a browser, and the fields of a subclass may have secrets.
    const subclass = error instanceof Failure ? FailureClasses.subclassOf(error, own, () => false) : undefined
    const short = { ...own, ...subclass && { subclass }, ...Json.errorMark }
    if (parents.includes(error) || ++count > Limits.innerErrorsMax) return short
    const writeInner = (inner: unknown): unknown => write(inner, [...parents, error])
    const withInner = { ...short, ...ErrorFields.innerOf(error, writeInner) }
    const data = error instanceof Failure
      ? Result.getOrNull(Result.try(() => Json.encode(error.data, writeInner)))
      : null
    const whole = { ...withInner, ...data !== null && { data } }
    if (ErrorFields.fits(whole)) return whole
    isWhole = false
    return ErrorFields.fits(withInner) ? withInner : short
  }
  const written = write(outermost, [])
  return { isWhole, written }
}

const decodeError = (fields: ErrorFields.Fields): Error =>
  StandIns.isJson(fields) ? StandIns.make(fields) as Error : fields._tag === "Failure"
    ? FailureClasses.restore(
      ErrorFields.restore(fields, new Failure(String(fields.message), fields.data)),
      fields.subclass
    )
    : ErrorFields.restore(fields)
