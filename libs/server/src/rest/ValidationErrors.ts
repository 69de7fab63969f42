/** Explains a wrong request in a sentence: where the mistake is, what belongs there, and an example that is right. */
import type { Status } from "@dkv/http2"
import { Effect, Predicate } from "effect"
import type { SchemaIssue } from "effect"
import { invalid } from "../http/Failures.ts"
import { type Endpoint, operationOf, type Parameter, type Shape } from "./Description.ts"

/** From the body to one of its parts, such as `["then", 0, "put"]`. */
export type Path = ReadonlyArray<PropertyKey>

/** Adds the step of a transaction and an example to the failure of an effect. */
export const at = (path: Path, example: object) => <A>(effect: Effect.Effect<A, Status.Status>) =>
  Effect.mapError(effect, ({ message }) => sentence(path, message, JSON.stringify(example)))

/** For a body that does not fit its schema. `document` is that of OpenAPI. */
export const inBody = (
  document: object,
  endpoint: Endpoint,
  issue: SchemaIssue.Issue,
  body: unknown
): Status.Status => {
  const fault = faultOf(issue, [])
  const { path } = fault
  const shapes = [resolve(document, operationOf(document, endpoint).requestBody!.content["application/json"]!.schema)]
  let forms: ReadonlyArray<Shape> = shapes.slice()
  for (const part of path) {
    const { items, properties = {} } = shapes.at(-1)!
    const shape = typeof part === "number" ? items : ownField<Shape>(properties, part)
    shapes.push(resolve(document, shape))
    forms = (shape?.anyOf ?? [shape]).map((form) => resolve(document, form))
  }
  const within = path.slice(path.findLastIndex(Predicate.isNumber) + 1)
  const subject = within.length > 0 ? `the field ${within.join(".")}` : path.length > 0 ? "it" : "the body"
  const problem = fault.kind === "unknown"
    ? unknown("field", String(path.at(-1)), Object.keys(shapes.at(-2)!.properties!))
    : fault.kind === "missing"
    ? `${subject} is missing`
    : `${subject} must be ${fault.wanted ?? forms.map(wanted).join(", or ")}${
      whatWasSent(forms, path.reduce(ownField, body))
    }`
  return sentence(path, problem, JSON.stringify(exampleAlong(shapes, path)))
}

/** The same for the path or the query. */
export const inUrl = (
  document: object,
  endpoint: Endpoint,
  issue: SchemaIssue.Issue,
  place: Parameter["in"],
  query: string
): Status.Status => {
  const fault = faultOf(issue, [])
  const name = String(fault.path[0])
  const all = operationOf(document, endpoint).parameters.filter((each) => each.in === place)
  const shape = all.find((each) => each.name === name)?.schema
  if (shape === undefined) return invalid(unknown("parameter", name, all.map((each) => each.name)))
  const sample = String(sampleOf(shape))
  const must = `must be ${fault.wanted ?? wanted(shape)}`
  if (place === "path") {
    return sentence([], `the ${name} in the path ${must}`, endpoint.path.replace(`:${name}`, sample))
  }
  const isRepeated = new URLSearchParams(query).getAll(name).length > 1
  const problem = fault.kind === "missing" ? "is missing" : isRepeated ? "is given more than once" : must
  return sentence([], `the parameter ${name} ${problem}`, `?${name}=${sample}`)
}

const entryNames: Readonly<Record<string, string>> = { if: "condition", then: "step", else: "step" }

const sentence = (path: Path, problem: string, example: string): Status.Status => {
  const steps = path.flatMap((part, at) => {
    const list = String(path[at - 1])
    return typeof part === "number" ? [`${entryNames[list] ?? "entry"} ${part + 1} of "${list}"`] : []
  })
  return invalid(`${steps.length > 0 ? `${steps.join(", ")}: ` : ""}${problem}. Example: ${example}`)
}

interface Fault {
  readonly path: Path
  readonly kind: "missing" | "unknown" | "wrong"
  /** What belongs there, if the schema has its own words for it. */
  readonly wanted?: string | undefined
}

/** The first one. */
const faultOf = (issue: SchemaIssue.Issue, path: Path): Fault => {
  switch (issue._tag) {
    case "Pointer":
      return faultOf(issue.issue, [...path, ...issue.path])
    case "Encoding":
      return faultOf(issue.issue, path)
    case "Composite":
    case "AnyOf":
      return issue.issues[0] === undefined ? { path, kind: "wrong" } : faultOf(issue.issues[0], path)
    case "MissingKey":
      return { path, kind: "missing" }
    case "UnexpectedKey":
      return { path, kind: "unknown" }
    case "Filter":
      return { path, kind: "wrong", wanted: issue.filter.annotations?.message }
    case "InvalidType":
      return { path, kind: "wrong", wanted: issue.ast.annotations?.message as string | undefined }
    default:
      return { path, kind: "wrong" }
  }
}

/** Of several forms, it returns the first one. */
const resolve = (document: object, shape: Shape = {}): Shape =>
  shape.$ref === undefined
    ? shape.anyOf?.[0] ?? shape
    : shape.$ref.split("/").slice(1).reduce<unknown>(ownField, document) as Shape

const ownField = <A>(json: unknown, name: PropertyKey): A | undefined =>
  Predicate.isObjectOrArray(json) && Object.hasOwn(json, name) ? (json as Record<PropertyKey, A>)[name] : undefined

const unknown = (kind: string, name: string, known: ReadonlyArray<string>): string => {
  const plain = (text: string): string => text.toLowerCase().replace(/[-_]/g, "")
  const meant = known.find((each) => plain(each) === plain(name))
  return `there is no ${kind} ${JSON.stringify(name.slice(0, 100))}: ${
    meant === undefined ? `use ${known.join(", ")}` : `write ${meant}`
  }`
}

const typeNames: Readonly<Record<string, string>> = {
  string: "a string",
  integer: "a whole number",
  number: "a number",
  boolean: "true or false",
  array: "a list",
  object: "an object"
}

const wanted = ({ enum: choices, maximum, minimum, type = "" }: Shape): string =>
  choices !== undefined
    ? `one of ${choices.map((each) => JSON.stringify(each)).join(", ")}`
    : `${typeNames[type]}${minimum === undefined ? "" : ` from ${minimum}`}${
      maximum === undefined ? "" : ` to ${maximum}`
    }`

/** Names only the type of what was sent. The value may be large, or a password. */
const whatWasSent = (forms: ReadonlyArray<Shape>, given: unknown): string => {
  if (Number.isInteger(given) && !Number.isSafeInteger(given)) return ", not a number beyond 2^53 - 1"
  const found = given === null ? "null" : Array.isArray(given) ? "array" : typeof given
  return forms.some(({ type }) => found === (type === "integer" ? "number" : type))
    ? ""
    : `, not ${found === "boolean" ? given : typeNames[found] ?? found}`
}

const sampleOf = ({ enum: choices, examples, type }: Shape): unknown =>
  examples?.[0] ?? choices?.[0] ?? (type === "boolean" ? true : type === "string" ? "a" : 1)

/** An example of the innermost object on the path that has some. One with the field in question is preferred. */
const exampleAlong = (shapes: ReadonlyArray<Shape>, path: Path): unknown => {
  const depth = shapes.findLastIndex(({ examples, type }) => type === "object" && examples !== undefined)
  const examples = shapes[depth]?.examples ?? [{}]
  return examples.find((each) => ownField(each, path[depth] ?? "") !== undefined) ?? examples[0]
}
