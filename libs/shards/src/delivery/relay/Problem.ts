/** Why an external request has failed. It is plain data: the body of the HTTP response, and a runner's answer in the store. */
import type { ClientError } from "@dkv/client"
import { Schema } from "effect"

export const statuses = {
  invalid_argument: 400,
  unauthenticated: 401,
  permission_denied: 403,
  not_found: 404,
  unimplemented: 405,
  aborted: 409,
  too_large: 413,
  /** A declared error. */
  failed: 422,
  /** A defect. */
  internal: 500,
  /** Nothing has taken effect. */
  unavailable: 503,
  /** The outcome is unknown. */
  deadline_exceeded: 504
} as const

export type Code = keyof typeof statuses

const Issue = Schema.Struct({ path: Schema.Array(Schema.Union([Schema.String, Schema.Int])), message: Schema.String })

export const Problem = Schema.Struct({
  code: Schema.Literals(Object.keys(statuses) as ReadonlyArray<Code>),
  message: Schema.String,
  issues: Schema.optionalKey(Schema.Array(Issue)),
  error: Schema.optionalKey(Schema.Unknown)
})

export type Problem = typeof Problem.Type

export const make = (code: Code, message: string): Problem => ({ code, message })

export const unknown = (why: string): Problem =>
  make("deadline_exceeded", `the request may or may not have taken effect: ${why}`)

export const tooLarge = (bytesMax: number): Problem =>
  make("too_large", `the request has more than ${bytesMax} bytes: store the data elsewhere, and send its name`)

/** `declared` is the JSON of a declared error. The fields of a subclass of `Failure` may have secrets, so they are left out. */
export const failed = (title: string, declared: unknown): Problem => {
  const { subclass, ...others } = Object(declared) as Record<string, unknown>
  const error = subclass !== undefined && others._tag === "Failure" ? others : declared
  const { _tag, message } = Object(error) as Record<string, unknown>
  const text = [error, message, _tag].find((one): one is string => typeof one === "string" && one !== "")
  return { code: "failed", message: `${title} has failed${text === undefined ? "" : `: ${text}`}`, error }
}

export const ofClient = ({ detail, message, reason }: ClientError): Problem =>
  reason === "Unknown"
    ? unknown(message)
    : make(detail === "PermissionDenied" ? "permission_denied" : "unavailable", message)
