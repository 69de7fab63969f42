/** A `Failure` as the error of a call, a step or a run. */
import { Schema, SchemaTransformation } from "effect"
import { decodeDefect } from "@dkv/shards/storage/encoding/Codecs"
import { isError } from "@dkv/shards/base/Builtins"
import * as Limits from "@dkv/shards/base/Limits"
import * as ErrorValues from "@dkv/shards/base/errors/ErrorValues"
import * as FailureClasses from "@dkv/shards/base/errors/FailureClasses"
import * as ErrorFields from "@dkv/shards/base/errors/ErrorFields"
import { Failure } from "@dkv/shards/base/errors/Failure"
import * as Schemas from "./Schemas.ts"

export { Failure }

const Code = Schema.optionalKey(Schema.Union([Schema.String, Schema.Finite]))

const Stored = Schema.Struct({
  _tag: Schema.Literal("Failure"),
  /** That of a subclass. */
  name: Schema.optionalKey(Schema.String),
  message: Schema.String,
  data: Schemas.any,
  cause: Schema.optionalKey(Schemas.any),
  /** Callers over HTTP do not get it. */
  subclass: Schema.optionalKey(Schemas.any),
  code: Code,
  status: Code,
  statusCode: Code
})

export const failureSchema: Schema.Codec<Failure, unknown> = Stored.pipe(Schema.decodeTo(
  Schema.instanceOf(Failure),
  SchemaTransformation.transform<Failure, typeof Stored.Type>({
    decode: ({ cause, data, message, subclass, ...codes }) => {
      const fields = { ...codes, cause: isError(cause) ? cause : decodeDefect(cause) }
      return FailureClasses.restore(ErrorFields.restore(fields, new Failure(message, data)) as Failure, subclass)
    },
    encode: (failure) => {
      const { _tag, cause, data, message, name } = failure
      const stored: typeof Stored.Type = {
        _tag,
        ...typeof name === "string" && name !== _tag && { name },
        message: ErrorFields.cut(message, Limits.defectLengthMax),
        data,
        ...isError(cause) && { cause },
        ...ErrorFields.codesOf(failure)
      }
      const subclass = FailureClasses.subclassOf(failure, stored, ErrorValues.isStorable)
      return subclass === undefined ? stored : { ...stored, subclass }
    }
  })
))
