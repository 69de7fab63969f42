import { Schema, SchemaTransformation } from "effect"
import * as Schemas from "./Schemas.ts"

/** An expected error, such as a declined card. It is a result: it reaches the caller, and its work is not tried again. */
export class Failure extends Error {
  readonly _tag = "Failure"
  override readonly name: string = "Failure"
  readonly data: unknown

  constructor(message: string, data?: unknown) {
    super(message)
    this.data = data
  }
}

const Stored = Schema.Struct({ _tag: Schema.Literal("Failure"), message: Schema.String, data: Schemas.any })

export const failureSchema: Schema.Codec<Failure, unknown> = Stored.pipe(Schema.decodeTo(
  Schema.instanceOf(Failure),
  SchemaTransformation.transform<Failure, typeof Stored.Type>({
    decode: ({ data, message }) => new Failure(message, data),
    encode: ({ _tag, data, message }) => ({ _tag, message, data })
  })
))
