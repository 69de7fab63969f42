/**
 * A key names one request. A start that finds a run must have the payload of the start that has begun it:
 *
 *     A payout of 900 has the key of an earlier one of 100. It must not get that receipt.
 *
 * Defaults do not count, because they may be generated. So a start stores the digest of the fields that its caller has given.
 */
import { ActorError } from "@dkv/shards/base/errors/ActorError"
import { Context, Predicate, Record, type Schema } from "effect"
import { hash } from "node:crypto"
import { isDeepStrictEqual } from "node:util"
import * as Format from "../journal/Format.ts"
import type { Found } from "./RunRequests.ts"

/** The payload as the caller has written it. Effect adds its defaults before the engine sees a payload. */
export const Given: Context.Reference<unknown> = Context.Reference<unknown>("@dkv/actors/GivenPayload", {
  defaultValue: () => undefined
})

/** Stands for `Given` in Effect: the fields that have no default. */
export const withoutDefaults = (fields: Schema.Struct.Fields | undefined, encoded: Record<string, unknown>): unknown =>
  Record.filter(encoded, (_, name) => fields?.[name]?.ast.context?.constructorDefault === undefined)

export const digestOf = (encoded: unknown, given: unknown): string =>
  hash("sha256", JSON.stringify(restricted(encoded, given)), "base64url").slice(0, 12)

/** Stands for `given` in the store. It has only the names of the fields, and true for a part without defaults. */
export const shapeOf = (encoded: unknown, given: unknown): unknown => {
  if (isDeepStrictEqual(restricted(encoded, given), restricted(encoded, true))) return true
  if (Array.isArray(encoded)) return encoded.map((item, at) => shapeOf(item, (given as Array<unknown>)[at]))
  const [all, written] = [encoded, given] as Array<Record<string, unknown>>
  const fields = Record.filter(all!, (_, name) => (isRecord(written) ? written : all!)[name] !== undefined)
  return Record.map(fields, (value, name) => shapeOf(value, written![name]))
}

/** Whether the run has begun with another payload than this start. One of an older layout has no digest, and loses that payload when it continues. */
export const differs = ({ head, start: first }: Found, start: Format.Row, given: unknown): boolean => {
  if (first.digest === start.digest) return false
  if ((first.large ?? start.large) !== undefined) return first.large?.hash !== start.large?.hash
  const [stored, own] = [Format.payloadOf(first), Format.payloadOf(start)]
  const mayHaveContinued = head?.generation !== undefined
  if (first.digest === undefined) return !mayHaveContinued && digestOf(stored, given) !== start.digest
  // One caller may write a default that the other leaves out.
  return digestOf(stored, stored) !== digestOf(own, own)
}

export const refusal = (start: Format.Row): ActorError =>
  new ActorError({
    reason: "OtherPayload",
    message:
      `${
        Format.titleOf(start)
      } has begun with another payload, so this start is refused: give each request its own key. ` +
      `To use that run, pass { ifExists: "keep" }. A start can also "rerun" or "replace" it`
  })

/** The fields of `encoded` that `given` has, in the order of their names. */
const restricted = (encoded: unknown, given: unknown): unknown => {
  if (Array.isArray(encoded)) {
    return encoded.map((item, at) => restricted(item, Array.isArray(given) ? given[at] : item))
  }
  if (!Predicate.isObject(encoded)) return encoded
  const written = isRecord(given) ? given : encoded
  const names = Object.keys(encoded).filter((name) => written[name] !== undefined).sort()
  return { fields: names.map((name) => [name, restricted(encoded[name], written[name])]) }
}

/** A `Date` or a `Map` is encoded as an object with other fields. */
const isRecord = (value: unknown): value is Readonly<Record<string, unknown>> =>
  Object.prototype.toString.call(value) === "[object Object]" && !(value instanceof Error)
