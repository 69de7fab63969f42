import { Predicate, Result, Schema, SchemaTransformation } from "effect"
import { decodeDefect, encodeDefect } from "../storage/encoding/Codecs.ts"
import * as Json from "../base/Json.ts"
import * as Schemas from "./Schemas.ts"

/** An expected error, such as a declined card. It is a result: it reaches the caller, and its work is not tried again. */
export class Failure extends Error {
  readonly _tag = "Failure"
  override readonly name: string = "Failure"
  readonly data: unknown

  /** As with any error, `{ cause: error }` sets the `cause`. */
  constructor(message: string, data?: unknown) {
    super(message, Predicate.hasProperty(data, "cause") && data.cause instanceof Error ? { cause: data.cause } : {})
    this.data = data
  }
}

const Stored = Schema.Struct({
  _tag: Schema.Literal("Failure"),
  message: Schema.String,
  data: Schemas.any,
  cause: Schema.optionalKey(Schemas.any)
})

export const failureSchema: Schema.Codec<Failure, unknown> = Stored.pipe(Schema.decodeTo(
  Schema.instanceOf(Failure),
  SchemaTransformation.transform<Failure, typeof Stored.Type>({
    decode: ({ cause, data, message }) =>
      Object.assign(new Failure(message, data), cause !== undefined && { cause: decodeDefect(cause) }),
    encode: ({ _tag, cause, data, message }) => ({
      _tag,
      message,
      // The schema says which part of the data cannot be stored.
      data: Result.getOrElse(Result.try(() => Json.withoutErrors(data, encodeDefect)), () => data),
      ...cause instanceof Error && { cause: encodeDefect(cause) }
    })
  })
))
