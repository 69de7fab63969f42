/** A `Failure` as the error of a call, a step or a run. */
import { Schema, SchemaTransformation } from "effect"
import { decodeDefect } from "../storage/encoding/Codecs.ts"
import * as Errors from "../base/Errors.ts"
import { Failure } from "../base/Failure.ts"
import * as Schemas from "./Schemas.ts"

export { Failure }

const Code = Schema.optionalKey(Schema.Union([Schema.String, Schema.Finite]))

const Stored = Schema.Struct({
  _tag: Schema.Literal("Failure"),
  message: Schema.String,
  data: Schemas.any,
  cause: Schema.optionalKey(Schemas.any),
  code: Code,
  status: Code,
  statusCode: Code
})

export const failureSchema: Schema.Codec<Failure, unknown> = Stored.pipe(Schema.decodeTo(
  Schema.instanceOf(Failure),
  SchemaTransformation.transform<Failure, typeof Stored.Type>({
    decode: ({ cause, data, message, ...codes }) =>
      Errors.restore(
        { ...codes, cause: cause instanceof Error ? cause : decodeDefect(cause) },
        new Failure(message, data)
      ) as Failure,
    encode: (failure) => {
      const { _tag, cause, data, message } = failure
      return { _tag, message, data, ...cause instanceof Error && { cause }, ...Errors.codesOf(failure) }
    }
  })
))
