/** An error with its causes, its codes and the inner errors of an `AggregateError`: as JSON, and as one line. */
import { Cause, Predicate, Result } from "effect"
import { isError } from "../Builtins.ts"
import * as ErrorFields from "./ErrorFields.ts"
import { Failure } from "./Failure.ts"
import * as Limits from "../Limits.ts"
import * as Stacks from "./Stacks.ts"
import * as ErrorValues from "./ErrorValues.ts"

/**
 * Takes any value. An error that it has written already is only named. Effect reads the name, the message and the cause.
 *
 * With `keepsFailures`, an inner `Failure` is written as a value, with its data. The defect itself never is: code that passes it on
 * would make it an expected error, which external callers see.
 */
export const encode = (defect: unknown, keepsFailures = false, messageLengthMax: number = Infinity): unknown => {
  const seen = new Set<Error>()
  const write = (error: unknown): unknown => {
    if (!isError(error)) return ErrorFields.encodeOther(error, messageLengthMax)
    const own = ErrorFields.ownOf(error, messageLengthMax)
    if (seen.has(error) || seen.add(error).size > Limits.innerErrorsMax) return own
    if (keepsFailures && error !== defect && error instanceof Failure) return ErrorValues.encode(error)
    return { ...own, ...ErrorFields.innerOf(error, write) }
  }
  return write(defect)
}

export const decode = (json: unknown): unknown => {
  if (!Predicate.isObject(json) || typeof json.message !== "string") return json
  const { cause, errors, stack } = json
  const error = ErrorFields.restore({
    ...json,
    cause: decodeInner(cause),
    errors: Array.isArray(errors) ? errors.map(decodeInner) : undefined
  })
  return Stacks.restore(error, stack)
}

/** A cause may be any JSON of the program, which only looks like a value. */
const decodeInner = (json: unknown): unknown => {
  const value = Predicate.hasProperty(json, "$error") && Result.getOrNull(Result.try(() => ErrorValues.decode(json)))
  return value instanceof Failure ? value : decode(json)
}

/** Such as `fetch failed: connect ECONNREFUSED ::1:80; connect ECONNREFUSED 127.0.0.1:80`. */
export const reasonOf = (cause: Cause.Cause<unknown>): string => {
  const [first] = Cause.prettyErrors(cause)
  if (first === undefined || Cause.hasInterruptsOnly(cause)) return first?.message || "it was interrupted"
  const reason = cause.reasons.find((reason) => reason._tag !== "Interrupt")!
  const json = encode(reason._tag === "Fail" ? reason.error : reason.defect)
  return lineOf({ ...Predicate.isObject(json) && json, name: first.name, message: first.message })
    .slice(0, Limits.reasonLengthMax)
}

const lineOf = (json: unknown): string => {
  if (!Predicate.isObject(json) || typeof json.message !== "string") {
    return typeof json === "string" ? json : JSON.stringify(json)
  }
  const { cause, code, errors, message, name, status, statusCode } = json
  const inner = [errors ?? [], cause ?? []].flat().map(lineOf).filter((line) => !message.includes(line)).join("; ")
  const line = (message || String(name ?? "")) + (inner && `: ${inner}`)
  // A numeric `code`, as that of a `DOMException`, means nothing to a reader.
  const hidden = [typeof code === "string" ? code : undefined, status ?? statusCode].filter((one) =>
    one !== undefined && !line.includes(String(one))
  )
  return hidden.length === 0 ? line : `${line} (${hidden.join(", ")})`
}
