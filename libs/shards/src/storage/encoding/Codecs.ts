/** Between the values of the user and JSON. */
import { Effect, Schema } from "effect"
import type { Rpc } from "effect/rpc"
import { isError } from "../../base/Builtins.ts"
import * as Causes from "../../base/errors/Causes.ts"
import * as ErrorFields from "../../base/errors/ErrorFields.ts"
import * as Limits from "../../base/Limits.ts"
import * as Stacks from "../../base/errors/Stacks.ts"
import { Blocked, clockInSchema } from "./Blocked.ts"
import type { Message } from "./Message.ts"

export interface Codec<A = unknown> {
  /** A value that does not fit its schema is a defect. */
  readonly encode: (value: A) => Effect.Effect<unknown>
  readonly decode: (json: unknown) => Effect.Effect<A, Schema.SchemaError>
}

/** The types of `Actor` ask for the services of the schemas. */
export const of = <A>(schema: Schema.Top): Codec<A> => {
  const json = Schema.toCodecJson(schema) as unknown as Schema.Codec<A, unknown>
  const encode = Schema.encodeEffect(json)
  return { encode: (value) => Effect.orDie(encode(value)), decode: Schema.decodeUnknownEffect(json) }
}

export interface CallCodecs {
  readonly rpc: Rpc.AnyWithProps
  readonly payload: Codec
  readonly success: Codec
  readonly error: Codec
}

export const ofCall = (rpc: Rpc.AnyWithProps): CallCodecs => ({
  rpc,
  payload: of(rpc.payloadSchema),
  success: of(rpc.successSchema),
  error: of(rpc.errorSchema)
})

export const payloadOf = (
  calls: ReadonlyMap<string, CallCodecs>,
  { input, name }: Message
): Effect.Effect<unknown, Blocked> => {
  const codecs = calls.get(name)
  return codecs === undefined
    ? Effect.fail(new Blocked({ message: `the actor has no call ${name} in this program` }))
    : Effect.mapError(
      codecs.payload.decode(input),
      ({ message }) =>
        new Blocked({ message: `the payload does not fit the schema of this program: ${message}${clockInSchema}` })
    )
}

/** A very long one gets shorter messages, or loses the data of its inner failures. */
export const encodeDefect = (defect: unknown): unknown => {
  let json: unknown
  for (const keepsFailures of [true, false]) {
    for (const messageLengthMax of ErrorFields.messageLengths) {
      json = Causes.encode(defect, keepsFailures, messageLengthMax)
      if (ErrorFields.fits(json)) return json
    }
  }
  // Only a value that is no error is left to be so long.
  return isError(defect)
    ? ErrorFields.ownOf(defect, ErrorFields.messageLengths.at(-1)!)
    : { name: "Error", message: ErrorFields.cut(JSON.stringify(json), Limits.defectLengthMax) }
}

/** A caller or an operator then sees where the handler has thrown. */
export const encodeDefectWithStack = (defect: unknown): unknown =>
  isError(defect)
    ? { ...encodeDefect(defect) as object, stack: Stacks.of(defect) }
    : encodeDefect(defect)

export const decodeDefect: (json: unknown) => unknown = Causes.decode
