/** The result of a run, a step or an event as JSON, in the form of Effect's RPC. */
import { Cause, Effect, Exit, type Schema } from "effect"
import type { Reply } from "effect/cluster"
import * as Codecs from "@dkv/shards/storage/encoding/Codecs"
import * as Limits from "@dkv/shards/base/Limits"
import * as Interrupts from "@dkv/shards/base/errors/Interrupts"
import * as Stacks from "@dkv/shards/base/errors/Stacks"

export type Json = Reply.WithExitEncoded["exit"]
export type CauseJson = Extract<Json, { readonly _tag: "Failure" }>["cause"]
export type Any = Exit.Exit<unknown, unknown>

export interface Schemas {
  readonly successSchema: Schema.Top
  readonly errorSchema: Schema.Top
}

export const success = (value: unknown = null): Json => ({ _tag: "Success", value })

export const defect = (message: string, cause?: unknown): Json => ofEncoded(Exit.die(new Error(message, { cause })))

/** The value and the errors of this exit are JSON already. */
export const ofEncoded = (exit: Any): Json =>
  Exit.isSuccess(exit) ? success(exit.value) : { _tag: "Failure", cause: ofCause(exit.cause) }

export const ofCause = ({ reasons }: Cause.Cause<unknown>): CauseJson => {
  const failures = reasons.filter((reason) => reason._tag !== "Interrupt").map((reason) =>
    reason._tag === "Fail"
      ? { _tag: "Fail", error: reason.error ?? null }
      : { _tag: "Die", defect: Codecs.encodeDefect(reason.defect) }
  )
  return (failures.length > 0 ? failures : [{ _tag: "Interrupt", fiberId: null }]) as CauseJson
}

/** The stack lies beside the first error, and not within it. So no schema and no external caller gets it. */
export const withStack = (exit: Json, stack: string | undefined): Json =>
  exit._tag === "Success" || stack === stackOf(exit.cause)
    ? exit
    : { ...exit, cause: causeWithStack(exit.cause, stack) }

export const causeWithStack = ([first, ...others]: CauseJson, stack: string | undefined): CauseJson =>
  [{ ...first, stack }, ...others] as CauseJson

export const stackOf = ([first]: CauseJson): string | undefined => (first as { readonly stack?: string })?.stack

/** The stack of the error that `ofCause` puts first. */
export const stackIn = ({ reasons }: Cause.Cause<unknown>): string | undefined => {
  const first = reasons.find((reason) => reason._tag !== "Interrupt")
  return first && Stacks.of(first._tag === "Fail" ? first.error : first.defect)
}

/** A value that does not fit its schema is a defect. */
export const encode = ({ errorSchema, successSchema }: Schemas, exit: Any): Effect.Effect<Json> =>
  Exit.isSuccess(exit) ? Effect.map(codecOf(successSchema).encode(exit.value), success) : Effect.map(
    Effect.forEach(
      exit.cause.reasons,
      (reason): Effect.Effect<Cause.Reason<unknown>> =>
        reason._tag === "Fail"
          ? Effect.map(codecOf(errorSchema).encode(reason.error), Cause.makeFailReason)
          : Effect.succeed(reason)
    ),
    (reasons) => withStack(ofEncoded(Exit.failCause(Cause.fromReasons(reasons))), stackIn(exit.cause))
  )

export const decode = ({ errorSchema, successSchema }: Schemas, exit: Json): Effect.Effect<Any, Schema.SchemaError> =>
  exit._tag === "Success" ? Effect.map(codecOf(successSchema).decode(exit.value ?? null), Exit.succeed) : Effect.map(
    Effect.forEach(
      exit.cause,
      (reason): Effect.Effect<Cause.Reason<unknown>, Schema.SchemaError> => {
        const restore = (error: unknown): unknown => Stacks.restore(error, stackOf([reason]))
        if (reason._tag === "Interrupt") return Effect.succeed(Interrupts.stored())
        return reason._tag === "Die"
          ? Effect.succeed(Cause.makeDieReason(restore(Codecs.decodeDefect(reason.defect ?? null))))
          : Effect.map(
            codecOf(errorSchema).decode(reason.error ?? null),
            (error) => Cause.makeFailReason(restore(error))
          )
      }
    ),
    (reasons) => Exit.failCause(Cause.fromReasons(reasons))
  )

/** Replaces a result that is too large to store by a defect. */
export const limited = (exit: Json, title: string): Json => {
  const excess = excessOf(exit, title)
  return excess === undefined ? exit : defect(excess)
}

/** Why a result is too large to store, if it is. */
export const excessOf = (exit: Json, title: string): string | undefined => {
  const bytes = Buffer.byteLength(JSON.stringify(withStack(exit, undefined)))
  return bytes <= Limits.recordBytesMax ?
    undefined :
    `the result of ${title} has ${bytes} bytes, and the limit is ${Limits.recordBytesMax}: store the data elsewhere, and return its name`
}

/** Like `encode`, but a result that is too large is a defect too. */
export const storable = (schemas: Schemas, exit: Any, title: string): Effect.Effect<Json> =>
  Effect.tap(encode(schemas, exit), (json) => {
    const excess = excessOf(json, title)
    return excess === undefined ? Effect.void : Effect.die(new Error(excess))
  })

export { reasonOf } from "@dkv/shards/base/errors/Causes"

const codecs = new WeakMap<Schema.Top, Codecs.Codec>()

export const codecOf = (schema: Schema.Top): Codecs.Codec => {
  if (!codecs.has(schema)) codecs.set(schema, Codecs.of(schema))
  return codecs.get(schema)!
}
