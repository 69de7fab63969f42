/** Values as an external caller writes and reads them over HTTP. */
import { Effect, Predicate, Result, Schema, type SchemaIssue } from "effect"
import { hash } from "node:crypto"
import * as Limits from "@dkv/shards/base/Limits"
import { payloadError } from "@dkv/shards/base/errors/PayloadError"
import type { Actor, Call, Catalog, Described } from "@dkv/shards/delivery/relay/Catalog"
import * as Problem from "@dkv/shards/delivery/relay/Problem"
import type { Prepared } from "@dkv/shards/delivery/relay/RelayedOperation"
import * as Codecs from "@dkv/shards/storage/encoding/Codecs"
import type { DurableStream } from "../DurableStream.ts"
import * as MissingSchemas from "./MissingSchemas.ts"

/** JSON (RFC 8259). An empty string is no payload. */
export const parse = (
  text: string,
  bytesMax: number = Limits.externalPayloadBytesMax
): Effect.Effect<unknown, Problem.Problem> => {
  if (Buffer.byteLength(text) > bytesMax) return Effect.fail(Problem.tooLarge(bytesMax))
  if (text.trim() === "") return Effect.undefined
  const parsed = Result.try((): unknown => JSON.parse(text))
  const mistake = Result.isFailure(parsed)
    ? `is not JSON (${(parsed.failure as Error).message}): write for example '{"amount":5}', or '"yes"' for a text`
    : excessOf(parsed.success, 0)
  if (mistake !== undefined) return Effect.fail(Problem.make("invalid_argument", `the payload ${mistake}`))
  const json = Result.getOrThrow(parsed)
  // JSON can grow when it is written again: `1e20` then has 21 digits.
  const hasGrown = 6 * text.length > bytesMax && Buffer.byteLength(JSON.stringify(json)) > bytesMax
  return hasGrown ? Effect.fail(Problem.tooLarge(bytesMax)) : Effect.succeed(json)
}

/** RFC 8259 §9 allows both limits. */
const excessOf = (json: unknown, depth: number): string | undefined => {
  if (typeof json === "number" && !Number.isFinite(json)) return "has a number that is too large"
  if (typeof json !== "object" || json === null) return undefined
  if (depth >= Limits.externalDepthMax) return `has more than ${Limits.externalDepthMax} levels`
  for (const child of Object.values(json)) {
    const excess = excessOf(child, depth + 1)
    if (excess !== undefined) return excess
  }
  return undefined
}

/** The async API stores `undefined` as `null`, and `null` as this. */
const storedNull = { $null: true }

export const shown = (json: unknown): unknown =>
  Predicate.isObject(json) && json.$null === true && Object.keys(json).length === 1 ? null : json ?? null

/** The schemas of the async API have it. */
const ownDescriptionOf = (schema: Schema.Top): (() => Described) | undefined =>
  Schema.resolveAnnotations(schema)?.["dkv/jsonSchema"] as (() => Described) | undefined

/** A mistyped optional field must not be dropped in silence. */
const strict = { onExcessProperty: "error" } as const

export const describe = (schema: Schema.Top, use: "input" | "output"): Described => {
  if (use === "input" && MissingSchemas.isMissing(schema)) return describe(Schema.Void, use)
  const own = ownDescriptionOf(schema)
  if (own !== undefined) return own()
  const { definitions, schema: top } = Schema.toJsonSchemaDocument(schema, use === "input" ? strict : {})
  return Object.keys(definitions).length === 0 ? top : { ...top, $defs: definitions }
}

/** Of an `Rpc` or a `Workflow`. */
export const describeCall = (
  call: { readonly _tag: string } & Record<`${"payload" | "success" | "error"}Schema`, Schema.Top>
): Call => ({
  name: call._tag,
  payload: describe(call.payloadSchema, "input"),
  success: describe(call.successSchema, "output"),
  error: describe(call.errorSchema, "output")
})

export const describeStreams = (all: ReadonlyArray<DurableStream> = []): Pick<Actor, "streams"> =>
  all.length === 0 ? {} : { streams: all.map(({ name, value }) => ({ name, value: describe(value, "output") })) }

/** Why the OpenAPI document lacks types that the program has given, if it does. Such a schema has only a comment. */
export const untypedIn = ({ actors, workflows }: Catalog): string | undefined => {
  const parts = [
    ...workflows.map(({ name, payload }) => ({ name, payload })),
    ...[...actors, ...workflows].flatMap((owner) =>
      [..."calls" in owner ? owner.calls : owner.events, ...owner.streams ?? []]
        .map((one) => ({ name: `${owner.name}.${one.name}`, payload: "value" in one ? one.value : one.payload }))
    )
  ].filter(({ payload }) => Object.keys(payload).join() === "$comment")
  const lines = Array.from(
    Map.groupBy(parts, ({ payload }) => payload.$comment),
    ([why, all]) => `${all.map(({ name }) => name).join(", ")}: ${String(why)}`
  )
  return lines.length === 0
    ? undefined
    : `/openapi.json has no types for ${lines.join(". Nor for ")}. The values are still checked`
}

export type Validator = (json: unknown) => Effect.Effect<unknown, Problem.Problem>

/** People write "nothing" as no body, as `null` or as `{}`. So each of them has a second reading. */
export const validatorOf = (title: string, schema: Schema.Top): Validator => {
  const decode = Schema.decodeUnknownEffect(Schema.toCodecJson(schema) as unknown as Schema.Codec<unknown>, strict)
  const isAsync = ownDescriptionOf(schema) !== undefined
  const either = (first: unknown, second: unknown): ReturnType<typeof decode> =>
    Effect.catch(decode(first), (error) => Effect.mapError(decode(second), () => error))
  const read = (json: unknown): ReturnType<typeof decode> => {
    if (json === undefined) return either(null, {})
    if (json === null && isAsync) return either(storedNull, null)
    return Predicate.isObject(json) && Object.keys(json).length === 0 ? either(json, null) : decode(json)
  }
  return (json) => Effect.mapError(read(json), ({ issue }) => invalid(title, issue))
}

/** The same for a call or an event of `type`, which may lack a schema. */
export const validatorOfPart = (
  kind: "call" | "event",
  type: string,
  name: string,
  schema: Schema.Top
): MissingSchemas.Validator =>
  MissingSchemas.isMissing(schema) ? MissingSchemas.noPayload(kind, type, name) : validatorOf(name, schema)

/**
 * A valid input takes the way that it will take to the code of the program: it is encoded, decoded, and parsed by a Standard Schema.
 * Each of these may change it.
 */
export const preparerOf = (
  title: string,
  schema: Schema.Top
): (input: unknown) => Effect.Effect<Prepared, Problem.Problem> => {
  const { decode, encode } = Codecs.of(schema)
  const parse = Schema.resolveAnnotations(schema)?.["dkv/parse"] as ((input: unknown) => unknown) | undefined
  return Effect.fnUntraced(function*(input) {
    const text = JSON.stringify((yield* encode(input)) ?? null)
    const stored = yield* Effect.mapError(decode(JSON.parse(text)), ({ issue }) => invalid(title, issue))
    return { input, json: JSON.parse(text), value: parse === undefined ? stored : parse(stored) }
  })
}

/** The same for a call and its repeats, whatever the order of their fields (draft-ietf-httpapi-idempotency-key-header, "Idempotency Fingerprint"). */
export const fingerprintOf = (name: string, payload: unknown): string =>
  hash(
    "sha256",
    JSON.stringify([name, payload], (_, json) => Predicate.isObject(json) ? sorted(json) : json),
    "base64url"
  )

const sorted = (json: object): object =>
  Object.fromEntries(Object.entries(json).sort(([one], [other]) => one < other ? -1 : 1))

const invalid = (title: string, issue: SchemaIssue.Issue): Problem.Problem => {
  const { issues, message } = payloadError(title, issue)
  return { code: "invalid_argument", message, issues }
}
