/** A `Failure` as the error of a call, a step or a run. */
import { type Context, Schema, SchemaTransformation } from "effect"
import { decodeDefect } from "@dkv/shards/storage/encoding/Codecs"
import * as ErrorFields from "@dkv/shards/base/errors/ErrorFields"
import { Failure } from "@dkv/shards/base/errors/Failure"
import * as Schemas from "./Schemas.ts"
import * as MistakeWarnings from "@dkv/shards/base/MistakeWarnings"

export { Failure }

const Code = Schema.optionalKey(Schema.Union([Schema.String, Schema.Finite]))

const Stored = Schema.Struct({
  _tag: Schema.Literal("Failure"),
  /** That of a subclass. */
  name: Schema.optionalKey(Schema.String),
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
      ErrorFields.restore(
        { ...codes, cause: cause instanceof Error ? cause : decodeDefect(cause) },
        new Failure(message, data)
      ) as Failure,
    encode: (failure) => {
      const { _tag, cause, data, message, name } = failure
      return {
        _tag,
        ...typeof name === "string" && name !== _tag && { name },
        message,
        data,
        ...cause instanceof Error && { cause },
        ...ErrorFields.codesOf(failure)
      }
    }
  })
))

/** The body gets a plain `Failure` with the stored name, because a replay may run in another process. */
export const warnOfClass = (error: unknown, type: string, context: Context.Context<never>): void => {
  if (!(error instanceof Failure) || error.constructor === Failure || error.name !== error._tag) return
  const { name } = error.constructor
  const text =
    `a step of ${type} throws a ${name}, but the body gets a plain Failure: give the class name = "${name}", and compare error.name`
  MistakeWarnings.report(context, { kind: "nameless-failure", type, text })
}
