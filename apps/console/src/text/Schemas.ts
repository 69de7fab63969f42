/** The fields of a form for a JSON Schema (2020-12), and the way from their texts to a value. The member checks that value. */
import * as Limits from "../Limits.ts"
import * as Json from "./Json.ts"

interface Schema {
  readonly $ref?: string
  readonly $defs?: Readonly<Record<string, Schema>>
  readonly anyOf?: ReadonlyArray<Schema>
  readonly type?: unknown
  readonly enum?: ReadonlyArray<unknown>
  readonly const?: unknown
  readonly default?: unknown
  readonly description?: string
  readonly format?: string
  readonly properties?: Readonly<Record<string, Schema>>
  readonly required?: ReadonlyArray<string>
  readonly items?: Schema
}

export interface Field {
  readonly path: ReadonlyArray<string>
  /** The text of all kinds but `text` and `date` is JSON. */
  readonly kind: "text" | "date" | "number" | "choice" | "json"
  readonly options?: ReadonlyArray<unknown> | undefined
  readonly isOptional: boolean
  readonly isNullable?: boolean
  readonly hint?: string | undefined
  readonly example?: string | undefined
}

export interface Issue {
  readonly path: ReadonlyArray<string | number>
  readonly message: string
}

/** The one field that takes any value. */
export const whole: Field = { path: [], kind: "json", isOptional: true }

export const nameOf = ({ path }: Field): string => JSON.stringify(path)

export const fieldsOf = (given: unknown): ReadonlyArray<Field> => {
  const root: Schema = Object(given)
  const walk = (given: Schema, path: ReadonlyArray<string>, isOptional: boolean): ReadonlyArray<Field> => {
    const { isNullable, ...schema } = simplified(root, given)
    const { properties = {}, required = [], type } = schema
    if (path.length === 0 && type === "null") return []
    // An `async` program takes a date as an object with this one key.
    if (Object.keys(properties).join() === "$date") {
      return [{ path, kind: "date", isOptional, isNullable, hint: schema.description, example: "2026-03-01 14:30" }]
    }
    // Only JSON can say whether an optional object is there.
    if (Object.keys(properties).length > 0 && !isOptional && !isNullable && path.length < Limits.formDepthMax) {
      return Object.entries(properties).flatMap(([name, each]) => walk(each, [...path, name], !required.includes(name)))
    }
    const options = optionsOf(schema)
    const kind = options
      ? "choice"
      : type === "string"
      ? "text"
      : type === "number" || type === "integer"
      ? "number"
      : "json"
    const sample = schema.default ?? (kind === "json" || schema.format ? sampleOf(root, schema, 0) : undefined)
    const example = kind === "text" ? sample?.toString() : JSON.stringify(sample ?? undefined)
    return [{ path, kind, options, isOptional, isNullable, hint: schema.description, example }]
  }
  return walk(root, [], false)
}

/** `texts` are by `nameOf`. A text that is no JSON is an issue, and is left out of the value. */
export const valueOf = (
  fields: ReadonlyArray<Field>,
  texts: Readonly<Record<string, string>>
): { readonly value: unknown; readonly issues: ReadonlyArray<Issue> } => {
  const issues: Array<Issue> = []
  const read = (field: Field): unknown => {
    const { isNullable, isOptional, kind, path } = field
    const text = texts[nameOf(field)] ?? ""
    if (text === "") return isOptional ? undefined : isNullable ? null : kind === "text" ? "" : undefined
    if (kind === "text") return text
    if (kind === "date") {
      const $date = dateOf(text)
      if ($date === undefined) issues.push({ path, message: "this is not a date such as 2026-03-01 14:30" })
      return $date && { $date }
    }
    const fault = Json.faultOf(text)
    if (fault === undefined) return JSON.parse(text)
    issues.push({ path, message: kind === "number" ? "this is not a number" : `this is not JSON: ${fault}` })
    return undefined
  }
  return { value: fields.reduce<unknown>((value, field) => put(value, field.path, read(field)), undefined), issues }
}

/** The text of a field for a whole value. */
export const textOf = ({ kind, path }: Field, value: unknown): string => {
  const part = path.reduce((parent, name) => Object(parent)[name], value) ?? undefined
  if (kind === "date" && typeof Object(part).$date === "string") return Object(part).$date
  return kind === "text" && typeof part === "string" ? part : JSON.stringify(part, undefined, 2) ?? ""
}

/** The messages of the issues at a field, or inside it. */
export const faultOf = ({ path: own }: Field, issues: ReadonlyArray<Issue>): string | undefined =>
  issues.filter(({ path }) => own.every((name, at) => name === String(path[at])))
    .map(({ message, path }) => [path.slice(own.length).join("."), message].filter(Boolean).join(": ")).join("; ") ||
  undefined

/** A time without a zone is in that of the browser. */
const dateOf = (text: string): string | undefined => {
  const [, day, time = "00:00"] = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:.+))?$/.exec(text.trim()) ?? []
  // `Date` takes February 30 for a day in March.
  const isDay = day !== undefined && new Date(day).toJSON()?.startsWith(day)
  return isDay ? new Date(`${day}T${time}`).toJSON() ?? undefined : undefined
}

const put = (parent: unknown, [name, ...rest]: ReadonlyArray<string>, value: unknown): unknown =>
  name === undefined ? value : { ...Object(parent), [name]: put(Object(parent)[name], rest, value) }

const resolved = (root: Schema, schema: Schema): Schema => ({
  ...root.$defs?.[schema.$ref?.replace("#/$defs/", "") ?? ""],
  ...schema
})

/** Without null, and without the texts that Effect allows in place of a number. */
const simplified = (root: Schema, given: Schema): Schema & { readonly isNullable: boolean } => {
  const schema = resolved(root, given)
  if (Array.isArray(schema.type)) {
    const types = schema.type.filter((type) => type !== "null")
    return { ...schema, type: types.length === 1 ? types[0] : types, isNullable: types.length < schema.type.length }
  }
  const all = (schema.anyOf ?? []).flatMap((each) => each.anyOf ?? [each]).map((each) => resolved(root, each))
  const rest = all.filter((each) =>
    each.type !== "null" && !each.enum?.every((text) => /^(NaN|-?Infinity)$/.test(String(text)))
  )
  const merged = rest.length === 1
    ? rest[0]
    : rest.length > 1 && rest.every(optionsOf) && { enum: rest.flatMap(optionsOf) }
  return { ...merged, ...schema, isNullable: all.some(({ type }) => type === "null") }
}

const optionsOf = (schema: Schema): ReadonlyArray<unknown> | undefined =>
  schema.enum ?? ("const" in schema ? [schema.const] : schema.type === "boolean" ? [true, false] : undefined)

const sampleOf = (root: Schema, given: Schema, depth: number): unknown => {
  if (depth > Limits.formDepthMax) return null
  const schema = simplified(root, given)
  const inner = (each: Schema | undefined): unknown => each && sampleOf(root, each, depth + 1)
  if (optionsOf(schema) !== undefined) return optionsOf(schema)![0]
  switch (schema.type) {
    case "string":
      return schema.format === "date-time" ? "2026-03-01T14:30:00Z" : ""
    case "number":
    case "integer":
      return 0
    case "array":
      return schema.items ? [inner(schema.items)] : []
    case "object":
      return Object.fromEntries(Object.entries(schema.properties ?? {}).map(([name, each]) => [name, inner(each)]))
    default:
      return inner(schema.anyOf?.[0]) ?? null
  }
}
