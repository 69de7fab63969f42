/** How a gRPC call ends (gRPC `doc/statuscodes.md`; `doc/PROTOCOL-HTTP2.md`, "Responses" and "Errors"). */
import { Schema } from "effect"
import type { Headers } from "../exchange/Exchange.ts"
import { ErrorCode } from "../frames/Frame.ts"
import type { Fields } from "../hpack/HeaderBlock.ts"
import * as Limits from "../Limits.ts"

/** In the order of their numbers, from 1, each with the HTTP status that Connect and REST use for it. */
const httpStatuses = {
  Canceled: 499,
  Unknown: 500,
  InvalidArgument: 400,
  DeadlineExceeded: 504,
  NotFound: 404,
  AlreadyExists: 409,
  PermissionDenied: 403,
  ResourceExhausted: 429,
  FailedPrecondition: 400,
  Aborted: 409,
  OutOfRange: 400,
  Unimplemented: 501,
  Internal: 500,
  Unavailable: 503,
  DataLoss: 500,
  Unauthenticated: 401
} as const

export type Code = keyof typeof httpStatuses

export const codes = Object.keys(httpStatuses) as ReadonlyArray<Code>

/** A failure as plain data, which costs no stack trace. */
export interface Status {
  readonly code: Code
  readonly message: string
}

/** A call failed. After `DeadlineExceeded`, `Canceled` or a lost connection it may have taken effect. */
export class GrpcError extends Schema.TaggedError<GrpcError>()("GrpcError", {
  code: Schema.Literals(codes),
  message: Schema.String
}) {}

export const make = (code: Code, message: string): Status => ({ code, message })

export const deadlineExceeded: Status = make(
  "DeadlineExceeded",
  "the deadline has passed: the call may have taken effect"
)

export const noMemory: Status = make(
  "ResourceExhausted",
  "too many bytes of requests and answers are in progress: make fewer calls at once, and read their answers"
)

export const numberOf = (code: Code): number => codes.indexOf(code) + 1

export const httpStatusOf = (code: Code): number => httpStatuses[code]

/** The name in Connect, such as `not_found`. */
export const nameOf = (code: Code): string => code.replace(/\B[A-Z]/g, "_$&").toLowerCase()

/** Undefined is success. */
export const toFields = (status: Status | undefined): Fields =>
  status === undefined ? { "grpc-status": "0" } : {
    "grpc-status": String(numberOf(status.code)),
    "grpc-message": status.message.slice(0, Limits.statusCharactersMax).toWellFormed()
      .replace(/[^ -$&-~]+|^ | $/gu, encodeURIComponent)
  }

const byHttpStatus: ReadonlyMap<string | undefined, Code> = new Map<string, Code>([
  ["400", "Internal"],
  ["401", "Unauthenticated"],
  ["403", "PermissionDenied"],
  ["404", "Unimplemented"],
  ...["429", "502", "503", "504"].map((status) => [status, "Unavailable"] as const)
])

/** The status of a response that has ended. Undefined is success. */
export const fromResponse = (headers: Headers, trailers: Headers): Status | undefined => {
  const fields = trailers.size > 0 ? trailers : headers
  const number = fields.get("grpc-status")
  if (number === "0") return undefined
  if (number === undefined) {
    const status = headers.get(":status")
    return make(byHttpStatus.get(status) ?? "Unknown", `the server sent HTTP status ${status} and no gRPC status`)
  }
  const bytes = (fields.get("grpc-message") ?? "")
    .replace(/%([0-9a-f]{2})/gi, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)))
  return make(codes[Number(number) - 1] ?? "Unknown", Buffer.from(bytes, "latin1").toString())
}

/** The server has not begun the call, so it is safe to repeat it. */
export const refused: Status = make("Unavailable", "the server refused the call before it began: try again")

const byReset: Readonly<Record<number, Code>> = {
  [ErrorCode.cancel]: "Canceled",
  [ErrorCode.enhanceYourCalm]: "ResourceExhausted",
  [ErrorCode.inadequateSecurity]: "PermissionDenied"
}

export const fromReset = (code: number): Status =>
  code === ErrorCode.refusedStream
    ? refused
    : make(byReset[code] ?? "Internal", `the stream was reset with HTTP/2 error ${code}`)
