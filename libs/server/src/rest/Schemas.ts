/** The parts that the endpoints of `/v1` share: numbers, times, bytes as JSON, and errors. */
import { Status } from "@dkv/http2"
import { Limits as WireLimits, TimeText } from "@dkv/protocol"
import { Schema } from "effect"
import { HttpApiSchema, OpenApi } from "effect/http-api"
import { fromBase64 } from "../api/Target.ts"
import * as Limits from "../Limits.ts"

/** An optional field with its description. */
export const optional = <S extends Schema.Top>(schema: S, description: string): Schema.optionalKey<S["Rebuild"]> =>
  Schema.optionalKey(schema.annotate({ description }))

export const about = (summary: string, description?: string) => OpenApi.annotations({ summary, description })

export const Count = Schema.Int.check(Schema.isGreaterThanOrEqualTo(0))

export const LeaseId = Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: WireLimits.leaseIdMax }))

export const Text = Schema.String.check(
  Schema.makeFilter((text) => text.isWellFormed() || "Expected text without half of a surrogate pair")
)

export const Base64 = Schema.String.check(
  Schema.makeFilter((text) => fromBase64(text) !== undefined || "Expected base64")
)

const noTime = "Expected a time with its unit, such as \"30s\" or \"1h\""

export const Time = Schema.String.annotate({ examples: ["30s"], message: noTime }).check(
  Schema.makeFilter((text) =>
    (text.length <= Limits.timeCharactersMax && TimeText.parse(text)?.hasUnit === true &&
      Number.isSafeInteger(millisOf(text))) || noTime
  )
)

export const millisOf = (time: string): number => TimeText.parse(time)!.millis

/** Bytes are text in `name`, or anything in `nameBase64`. */
export const bytes = <const Name extends string>(name: Name) =>
  ({ [name]: Schema.optionalKey(Text), [`${name}Base64`]: Schema.optionalKey(Base64) }) as {
    readonly [Field in Name | `${Name}Base64`]: Schema.optionalKey<Schema.String>
  }

/** One key, the keys with a prefix, or those from `from` up to but without `to`. */
export const keys = { ...bytes("key"), ...bytes("prefix"), ...bytes("from"), ...bytes("to") }

export const Failure = Schema.Struct({ code: Schema.String, message: Schema.String })

export interface ApiError extends Status.Status {}

/** The errors of every endpoint. */
export const error = Object.entries({
  400: "The request is not valid. Nothing was changed.",
  401: "The login is missing or wrong.",
  403: "The user may not do this.",
  404: "There is no such key, lease or member.",
  409: "It exists already, or has another revision.",
  429: "A limit is reached. Nothing was changed.",
  503: "Nothing was changed. Try again, perhaps on another member.",
  504: "The outcome is unknown: a change may have taken effect."
}).map(([status, description]): Schema.Codec<ApiError, typeof Failure.Type> => {
  const codes = Status.codes.filter((code) => Status.httpStatusOf(code) === Number(status))
  const code = Schema.Union(codes.map((code) => Schema.Literal(Status.nameOf(code)).transform(code)))
  return Schema.Struct({ code, message: Schema.String }).annotate({ description }).pipe(
    HttpApiSchema.status(Number(status))
  )
})
