/** The result of a run, a step or an event as JSON, in the form of Effect's RPC. */
import { isDeepStrictEqual } from "node:util"
import * as Values from "../large/Values.ts"
import { Cause, Effect, Exit, type Schema } from "effect"
import type { Reply } from "effect/cluster"
import * as Codecs from "@dkv/shards/storage/encoding/Codecs"
import * as Limits from "@dkv/shards/base/Limits"
import * as Interrupts from "@dkv/shards/base/errors/Interrupts"
import * as Stacks from "@dkv/shards/base/errors/Stacks"

/** With `large`, its value is elsewhere. So use `valueOf` for that of a user. */
export type Json = Reply.WithExitEncoded["exit"] & { readonly large?: Values.Reference }
export type Success = Extract<Json, { readonly _tag: "Success" }>
export type CauseJson = Extract<Json, { readonly _tag: "Failure" }>["cause"]
export type Any = Exit.Exit<unknown, unknown>

export interface Schemas {
  readonly successSchema: Schema.Top
  readonly errorSchema: Schema.Top
}

export const success = (value: unknown = null): Json => ({ _tag: "Success", value })

/** A large one must be loaded. */
export const valueOf = ({ large, value }: Success): unknown => large === undefined ? value : Values.valueOf(large)

/** The same exit with its value in the place of a reference. */
export const unpacked = (exit: Json): Json => exit.large === undefined ? exit : success(Values.valueOf(exit.large))

/** The form in which it is stored. */
export const packed = (exit: Json, inlineBytesMax?: number): Json => {
  const large = exit._tag === "Success" && exit.large === undefined
    ? Values.pack(exit.value, inlineBytesMax)
    : undefined
  return large === undefined ? exit : ofReference(large)
}

export const ofReference = (large: Values.Reference): Json => ({ _tag: "Success", value: unreadable, large })

/** Its owner packs such a result beside other work. */
export const hasLongStrings = (exit: Json): boolean => exit._tag === "Success" && Values.hasLongStrings(exit.value)

/** It is no valid number. So a caller of 0.3.0 fails with this text, and does not take it for the result. */
const unreadable = { $bigint: "a value above 1 MiB, which needs dkv 0.4" }

export const isSame = (one: Json, other: Json | undefined): boolean =>
  other !== undefined && isDeepStrictEqual(packed(one), packed(other))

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
  exit._tag === "Success" ? Effect.map(codecOf(successSchema).decode(valueOf(exit) ?? null), Exit.succeed) : Effect.map(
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

/** Packs a result, or replaces it by a defect if it is too large to store. */
export const limited = (given: Json, title: string): Json => {
  const exit = packed(given)
  const excess = excessOf(exit, title)
  return excess === undefined ? exit : defect(excess)
}

/** Why a result that is packed is too large to store, if it is. */
export const excessOf = (exit: Json, title: string): string | undefined => {
  if (exit._tag === "Success") return Values.excessOf(exit.large?.bytes ?? 0, `the result of ${title}`, "return")
  const bytes = Buffer.byteLength(JSON.stringify(withStack(exit, undefined)))
  return bytes <= Limits.recordBytesMax
    ? undefined
    : `the error of ${title} has ${bytes} bytes, and the limit is ${Limits.recordBytesMax}: give it less data`
}

/** Like `encode`, but a result that is too large is a defect too. */
export const storable = (schemas: Schemas, exit: Any, title: string): Effect.Effect<Json> =>
  Effect.tap(encode(schemas, exit), (json) => {
    const excess = json._tag === "Success"
      ? Values.excessOf(Buffer.byteLength(JSON.stringify(json.value)), `the result of ${title}`, "return")
      : excessOf(json, title)
    return excess === undefined ? Effect.void : Effect.die(new Error(excess))
  })

export { reasonOf } from "@dkv/shards/base/errors/Causes"

const codecs = new WeakMap<Schema.Top, Codecs.Codec>()

export const codecOf = (schema: Schema.Top): Codecs.Codec => {
  if (!codecs.has(schema)) codecs.set(schema, Codecs.of(schema))
  return codecs.get(schema)!
}
