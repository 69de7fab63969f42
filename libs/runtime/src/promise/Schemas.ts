/** Effect's schemas for plain values, which a Standard Schema (version 1) may check. */
import { Effect, Predicate, Result, Schema, SchemaIssue, SchemaTransformation } from "effect"
import type { StandardJSONSchemaV1, StandardSchemaV1 } from "effect/StandardSchema"
import { isDeepStrictEqual } from "node:util"
import * as Json from "@dkv/shards/base/Json"
import * as ErrorValues from "@dkv/shards/base/errors/ErrorValues"

export type Standard<Input = unknown, Output = Input> = StandardSchemaV1<Input, Output>

/** The copies of payloads that only dkv has, with what their schema has made of them. Nothing changes these, so one parse is enough. */
const copies = new WeakMap<object, { result?: StandardSchemaV1.Result<unknown>; key?: string }>()

const keepCopy = (value: unknown): void => {
  if (Predicate.isObjectKeyword(value) && !copies.has(value)) copies.set(value, {})
}

const validate = (schema: Standard | undefined, value: unknown): StandardSchemaV1.Result<unknown> => {
  const copy = copies.get(value as object)
  return copy === undefined ? validateAnew(schema, value) : copy.result ??= validateAnew(schema, value)
}

/** The key of a payload. */
export const keyOf = <A>(
  schema: Standard<unknown, A> | undefined,
  input: unknown,
  key: (payload: A) => string
): string => {
  const copy = copies.get(input as object) ?? {}
  return copy.key ??= key(parse(schema, input))
}

const validateAnew = (schema: Standard | undefined, value: unknown): StandardSchemaV1.Result<unknown> => {
  const result = schema === undefined ? { value } : schema["~standard"].validate(value)
  if (!Predicate.isPromise(result)) return result
  // The issue below reports the mistake. A rejection would also end the process.
  result.catch(() => {})
  return {
    issues: [{ message: "the schema has thrown, or is asynchronous: move that check into a handler or a step" }]
  }
}

/** The output of a schema, for an input that has passed it. */
export const parse = <A>(schema: Standard<unknown, A> | undefined, input: unknown): A => {
  const result = validate(schema, input)
  if (result.issues !== undefined) throw new Error(result.issues.map(({ message }) => message).join("; "))
  return result.value as A
}

/** Fills in the defaults, so that a replay gets the same ones. An output that the schema would change again cannot be stored whole. */
const withDefaults = (schema: Standard | undefined, input: unknown, isCopy: boolean): unknown => {
  if (isCopy) keepCopy(input)
  const once = validate(schema, input)
  if (schema === undefined || once.issues !== undefined) return input
  if (isDeepStrictEqual(once.value, input)) return input
  if (isCopy) keepCopy(once.value)
  const twice = validate(schema, once.value)
  const isStable = Result.try(() =>
    twice.issues === undefined &&
    JSON.stringify(ErrorValues.encode(once.value)) === JSON.stringify(ErrorValues.encode(twice.value))
  )
  return Result.getOrElse(isStable, () => false)
    ? once.value
    : withAdded(schema, input, once.value, added(input, once.value))
}

type Path = ReadonlyArray<string>

/** Copies these fields of the output into the input, except those that the schema then refuses or changes. */
const withAdded = (schema: Standard, input: unknown, output: unknown, paths: ReadonlyArray<Path>): unknown => {
  if (paths.length === 0) return input
  const filled = ErrorValues.decode(ErrorValues.encode(input))
  for (const path of paths) Reflect.set(at(filled, path.slice(0, -1)) as object, path.at(-1)!, at(output, path))
  const result = validate(schema, filled)
  const refused = new Set(result.issues?.map((issue) => pathOf(issue).map(String).join()))
  const kept = paths.filter((path) =>
    result.issues === undefined
      ? isDeepStrictEqual(at(result.value, path), at(output, path))
      : !path.some((_, index) => refused.has(path.slice(0, index + 1).join()))
  )
  if (kept.length < paths.length) return withAdded(schema, input, output, kept)
  const again = validateAnew(schema, input)
  if (result.issues !== undefined || again.issues !== undefined) return input
  // A transform may ask whether a field was given. Only what the schema generates may differ.
  const isAltered = (name: string): boolean =>
    !isDeepStrictEqual(at(result.value, [name]), at(output, [name])) &&
    isDeepStrictEqual(at(again.value, [name]), at(output, [name]))
  return Object.keys({ ...output!, ...result.value! }).some(isAltered) ? input : filled
}

/** The fields that only the output has, and that can be stored. */
const added = (input: unknown, output: unknown, path: Path = []): Array<Path> => {
  if (input === undefined) {
    return path.length > 0 && output !== undefined && ErrorValues.isStorable(output)
      ? [path]
      : []
  }
  const isAlike = Array.isArray(input)
    ? Array.isArray(output) && input.length === output.length
    : Predicate.isObject(input) && Object.getPrototypeOf(input) === Object.prototype && Predicate.isObject(output)
  return isAlike
    ? Object.keys(output!).flatMap((name) => added(at(input, [name]), at(output, [name]), [...path, name]))
    : []
}

const at = (value: unknown, path: Path): unknown =>
  path.reduce((part, name) => Predicate.hasProperty(part, name) ? part[name] : undefined, value)

const pathOf = ({ path = [] }: StandardSchemaV1.Issue): Array<PropertyKey> =>
  Array.from(path, (part) => typeof part === "object" && part !== null ? part.key : part)

const issueOf = (error: unknown): SchemaIssue.Issue =>
  new SchemaIssue.Pointer(
    error instanceof Json.Refused ? error.path : [],
    new SchemaIssue.InvalidValue({ message: (error as Error).message })
  )

/** A state as the JSON of `ErrorValues`. Nothing may change that. An actor keeps it between its handlers, and stores it without a copy. */
export class Encoded {
  readonly json: unknown

  constructor(json: unknown) {
    this.json = json
  }
}

export const jsonOf = (value: unknown): unknown => value instanceof Encoded ? value.json : ErrorValues.encode(value)

/** Its type is the input of the Standard Schema, so a value may be decoded and encoded any number of times. With `isCopy`, the program never gets a decoded value. */
export const of = <A>(schema?: Standard, isCopy = false): Schema.Codec<A, unknown> =>
  codecOf(schema, isCopy, (value) => issuesOf(validate(schema, value)))

/** A state passes its schema at each load, so that may only add to it. */
export const ofState = (schema?: Standard): Schema.Codec<unknown> =>
  codecOf(schema, false, (given) => {
    const state = given instanceof Encoded ? ErrorValues.decode(given.json) : given
    const result = validate(schema, state)
    if (result.issues !== undefined) return issuesOf(result)
    const path = firstLoss(state, result.value)
    return path &&
      { path, issue: "the schema of the state drops or changes this: name the field, and move transforms to migrate" }
  })

const issuesOf = ({ issues }: StandardSchemaV1.Result<unknown>): Schema.FilterOutput =>
  issues?.map((issue) => ({ path: pathOf(issue), issue: issue.message }))

const codecOf = <A>(
  schema: Standard | undefined,
  isCopy: boolean,
  check: (value: unknown) => Schema.FilterOutput
): Schema.Codec<A, unknown> => {
  if (schema !== undefined && !Predicate.hasProperty(schema, "~standard")) {
    throw new Error("a schema must be a Standard Schema, such as z.object({ … }) or Schema.toStandardSchemaV1(…)")
  }
  return Schema.Any.pipe(Schema.decodeTo(
    schema === undefined ? Schema.Any : Schema.Any.check(Schema.makeFilter(check)),
    SchemaTransformation.transformEffect({
      decode: (json) =>
        Effect.try({ try: () => withDefaults(schema, ErrorValues.decode(json), isCopy), catch: issueOf }),
      encode: (value) => Effect.try({ try: () => jsonOf(value), catch: issueOf })
    })
  )).annotate({ "dkv/jsonSchema": () => describe(schema), "dkv/parse": (input: unknown) => parse(schema, input) })
}

/** The path of the first value that the output lacks, or has changed. */
const firstLoss = (input: unknown, output: unknown): Array<string> | undefined => {
  if (input === undefined || Object.is(input, output)) return undefined
  if (!Predicate.isObjectKeyword(input) || !Predicate.isObjectKeyword(output)) return []
  const [before, after] = [input, output].map((value) =>
    (value instanceof Map || value instanceof Set ? [...value] : value instanceof Date ? [+value] : value) as Record<
      string,
      unknown
    >
  )
  for (const [name, field] of Object.entries(before!)) {
    const path = firstLoss(field, after![name])
    if (path !== undefined) return [name, ...path]
  }
  return undefined
}

export const any: Schema.Codec<unknown> = of()

/** A library may have no JSON Schema, or none for this type. Any value is described then, and a comment says why. */
const describe = (schema: Standard | undefined): object => {
  if (schema === undefined) return {}
  const standard = Schema.isSchema(schema) ? Schema.toStandardJSONSchemaV1(schema)["~standard"] : schema["~standard"]
  const { jsonSchema: converter, vendor = "" } = standard as Partial<StandardJSONSchemaV1.Props>
  if (converter === undefined) return { $comment: remedies[vendor] ?? `${vendor} offers no Standard JSON Schema` }
  // With these options, Zod and Valibot leave out only the field that they cannot describe, such as a map.
  const libraryOptions = { unrepresentable: "any", errorMode: "ignore", override: describeDate }
  const options = { target: "draft-2020-12", libraryOptions }
  return Result.getOrElse(Result.try(() => converter.input(options)), (error) => ({ $comment: String(error) }))
}

/** Zod calls it for each part of a schema. */
const describeDate = ({ jsonSchema, zodSchema }: { readonly jsonSchema: object; readonly zodSchema: object }): void => {
  if (at(zodSchema, ["_zod", "def", "type"]) !== "date") return
  const text = { type: "string", format: "date-time" }
  const isCoerced = at(zodSchema, ["_zod", "def", "coerce"]) === true
  Object.assign(jsonSchema, isCoerced ? text : { type: "object", properties: { $date: text }, required: ["$date"] })
}

const remedies: Readonly<Record<string, string>> = {
  valibot: "a schema of Valibot has no JSON Schema. Wrap it in toStandardJsonSchema of @valibot/to-json-schema",
  zod: `a schema of Zod Mini, or of Zod before 4.2, has no JSON Schema. Import a newer Zod from "zod"`
}

/** Whether a definition has left its schema out, and has its options in that place. */
export const areOptions = <Options>(given: unknown): given is Options =>
  Predicate.isObject(given) && !("~standard" in given) && !Object.values(given).some(Predicate.isObjectKeyword)
