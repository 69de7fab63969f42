/** The parts that the endpoints of `/v1` share: numbers, times, bytes as JSON, and errors. */
import { Status } from "@dkv/http2"
import { LeaseId as WireLeaseId, Limits as WireLimits, TimeText } from "@dkv/protocol"
import { Schema } from "effect"
import { HttpApiSchema, OpenApi } from "effect/http-api"
import { fromBase64 } from "../http/Target.ts"
import * as Limits from "../Limits.ts"

/** An optional field with its description. */
export const optional = <S extends Schema.Top>(schema: S, description: string): Schema.optionalKey<S["Rebuild"]> =>
  Schema.optionalKey(schema.annotate({ description }))

export const about = (summary: string, description?: string) => OpenApi.annotations({ summary, description })

export const Count = Schema.Int.check(Schema.isGreaterThanOrEqualTo(0))

export const pageLimit = (byDefault: number, maximum: number): Schema.optionalKey<Schema.Int> =>
  optional(Schema.Int.check(Schema.isBetween({ minimum: 1, maximum })), `Default ${byDefault}`)

/** Text that passes a test. `wanted` completes the sentence "the field must be …". */
const textThat = (wanted: string, test: (text: string) => boolean, schema: Schema.String = Schema.String) =>
  // Without a JSON Schema of its own, a filter would drop the description of its field.
  schema.check(Schema.makeFilter(test, { message: wanted, toJsonSchema: () => ({}) }))

export const Text = textThat("text without half of a surrogate pair", (text) => text.isWellFormed())

/** Any id of a lease. JSON numbers are not exact for those of 64 bits. */
export const LeaseText = textThat(
  "an integer of 64 bits in decimal digits",
  (text) => WireLeaseId.parse(text) !== undefined
)

const leaseFrom = (minimum: number) =>
  Schema.Union([
    Schema.Int.check(
      Schema.isBetween(
        { minimum, maximum: WireLimits.leaseIdMax },
        {
          message: `a whole number from ${minimum} to ${WireLimits.leaseIdMax}, or a string with any integer of 64 bits`
        }
      )
    ),
    LeaseText
  ])

export const LeaseId = leaseFrom(1)

export const LeaseIdOrZero = leaseFrom(0)

/** An id, 0, or the field `lease` of a key as it was read. */
export const LeaseOfKey = Schema.Union([Count, LeaseText])

export const wideLease = optional(
  LeaseText,
  "The id of the lease, if it is negative or above 2^52 - 1. Then lease is no valid id"
)

export const Base64 = textThat("base64, such as \"aGk=\"", (text) => fromBase64(text) !== undefined)

const aTime = "a time with its unit, such as \"30s\" or \"1h\""

export const Time = textThat(
  aTime,
  (text) =>
    text.length <= Limits.timeCharactersMax && TimeText.parse(text)?.hasUnit === true &&
    Number.isSafeInteger(millisOf(text)),
  Schema.String.annotate({ examples: ["30s"], message: aTime })
)

export const millisOf = (time: string): number => TimeText.parse(time)!.millis

/** Bytes are text in `name`, or anything in `nameBase64`. */
export const bytes = <const Name extends string>(name: Name) =>
  ({ [name]: Schema.optionalKey(Text), [`${name}Base64`]: Schema.optionalKey(Base64) }) as {
    readonly [Field in Name | `${Name}Base64`]: Schema.optionalKey<Schema.String>
  }

/** The same in a query, where `name` can also have percent-encoded bytes. */
export const queryBytes = <const Name extends string>(name: Name, description: string) =>
  ({
    [name]: optional(Schema.String, description),
    [`${name}Base64`]: optional(Schema.String, `In place of ${name}, for any bytes`)
  }) as ReturnType<typeof bytes<Name>>

/** One key, the keys with a prefix, or those from `from` up to but without `to`. */
export const keys = { ...bytes("key"), ...bytes("prefix"), ...bytes("from"), ...bytes("to") }

export const Failure = Schema.Struct({ code: Schema.String, message: Schema.String })

export interface ApiError extends Status.Status {}

const errorOf = (
  status: number,
  description: string,
  codes: ReadonlyArray<Status.Code> = Status.codes.filter((code) => Status.httpStatusOf(code) === status)
): Schema.Codec<ApiError, typeof Failure.Type> => {
  const code = Schema.Union(codes.map((code) => Schema.Literal(Status.nameOf(code)).transform(code)))
  return Schema.Struct({ code, message: Schema.String }).annotate({ description }).pipe(HttpApiSchema.status(status))
}

/** The errors of every endpoint. A handler that fails gets the first status that has its code. */
export const error = [
  errorOf(400, "The request is not valid. Nothing was changed."),
  errorOf(401, "The login is missing or wrong."),
  errorOf(403, "The user may not do this."),
  errorOf(404, "There is no such key, lease or member."),
  errorOf(409, "It exists already, or has another revision."),
  errorOf(412, "The condition in If-Match or If-None-Match is not met. Nothing was changed.", ["FailedPrecondition"]),
  errorOf(413, "The body is too large. Nothing was changed.", ["InvalidArgument"]),
  errorOf(415, "The body is compressed. Nothing was changed.", ["Unimplemented"]),
  errorOf(429, "A limit is reached. Nothing was changed."),
  errorOf(500, "The member has failed. A change may have taken effect.", ["Internal"]),
  errorOf(503, "Nothing was changed. Try again, perhaps on another member."),
  errorOf(504, "The outcome is unknown: a change may have taken effect.")
]
