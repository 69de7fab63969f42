/**
 * Completes the OpenAPI document (version 3.1) that Effect derives. It adds what the gateway handles before the router:
 * logins, headers and `raw`. In the endpoints, these would change the types of a derived client.
 */
import { Predicate, Schema } from "effect"
import type { HttpApiEndpoint, OpenApi } from "effect/http-api"

/** The part of JSON Schema that the document uses. */
export interface Shape {
  readonly $ref?: string
  readonly anyOf?: ReadonlyArray<Shape>
  readonly type?: string
  readonly enum?: ReadonlyArray<unknown>
  readonly minimum?: number
  readonly maximum?: number
  readonly description?: string
  readonly examples?: ReadonlyArray<unknown>
  readonly properties?: Readonly<Record<string, Shape>>
  readonly items?: Shape
}

export interface Parameter {
  readonly name: string
  readonly in: "path" | "query" | "header"
  readonly required: boolean
  readonly description?: string | undefined
  readonly schema: Shape
}

/** Mutable while the document is completed. */
export interface Operation {
  readonly operationId: string
  security: unknown
  parameters: Array<Parameter>
  readonly requestBody?: { readonly content: Record<string, { readonly schema: object }> }
  readonly responses: Record<number, object>
}

export type Endpoint = Pick<HttpApiEndpoint.Top, "method" | "path" | "params" | "query">

export const operationOf = (document: object, { method, path }: Endpoint): Operation =>
  (document as OpenApi.OpenAPISpec)
    .paths[path.replace(/:(\w+)/g, "{$1}")]![method.toLowerCase() as "get"] as unknown as Operation

export const complete = (given: object, endpoints: ReadonlyArray<Endpoint>): object => {
  const document = given as OpenApi.OpenAPISpec
  for (const endpoint of endpoints) {
    const operation = operationOf(document, endpoint)
    operation.security = security
    operation.parameters = typed(operation.parameters, endpoint)
    additions[operation.operationId]?.(operation)
  }
  return withFormats({ ...document, security, components: { ...document.components, securitySchemes } }) as object
}

/** Each operation takes no login, a token or a password. */
const security = [{}, { token: [] }, { password: [] }]
const securitySchemes = { token: { type: "http", scheme: "bearer" }, password: { type: "http", scheme: "basic" } }

/** Effect describes a parameter as the text in the URL. Generators need the number or boolean that it stands for. */
const typed = (parameters: ReadonlyArray<Parameter>, { params, query }: Endpoint): Array<Parameter> => {
  const shapes = { path: fieldsOf(params), query: fieldsOf(query), header: {} as Record<string, Shape> }
  return parameters.map((parameter) => {
    const { description, ...shape } = shapes[parameter.in][parameter.name] ?? parameter.schema
    // The id of a lease has a second form for JSON. In a URL, every integer of 64 bits is exact.
    const schema = shape.anyOf === undefined ? shape : { type: "integer" }
    return { ...parameter, ...description !== undefined && { description }, schema }
  })
}

const fieldsOf = (schema: Schema.Top | undefined): Readonly<Record<string, Shape>> =>
  schema === undefined ? {} : (Schema.toJsonSchemaDocument(Schema.toType(schema)).schema as Shape).properties ?? {}

/** Without a format, many generators take 32 bits for an integer. The bounds of JavaScript's numbers are left out. */
const withFormats = (json: unknown): unknown => {
  if (Array.isArray(json)) return json.map(withFormats)
  if (!Predicate.isObject(json)) return json
  if (json.type !== "integer") {
    return Object.fromEntries(Object.entries(json).map(([name, part]) => [name, withFormats(part)]))
  }
  const { maximum = Number.MAX_SAFE_INTEGER, minimum = Number.MIN_SAFE_INTEGER, ...rest } = json as Shape
  return {
    ...rest,
    format: maximum < 2 ** 31 && minimum >= -(2 ** 31) ? "int32" : "int64",
    ...minimum > Number.MIN_SAFE_INTEGER && { minimum },
    ...maximum < Number.MAX_SAFE_INTEGER && { maximum }
  }
}

const header = (name: string, description: string): Parameter => ({
  name,
  in: "header",
  required: false,
  description,
  schema: { type: "string" }
})

const raw = (description: string): Parameter => ({
  name: "raw",
  in: "query",
  required: false,
  description,
  schema: { type: "boolean" }
})

const conditions = [
  header("If-Match", "Only if the key has one of these ETags. `*`: only if it exists"),
  header("If-None-Match", "Only if the key has none of these ETags. `*`: only if it is missing")
]

const tagged = {
  headers: { ETag: { description: "The modRevision of the key, in quotes", schema: { type: "string" } } }
}

/** By the id of the operation. */
const additions: Readonly<Record<string, (operation: Operation) => void>> = {
  "keys.get": ({ parameters, responses }) => {
    parameters.push(raw("The answer is the bare value, as application/octet-stream"), ...conditions)
    responses[200] = { ...responses[200], ...tagged }
    responses[304] = { description: "The key has an ETag that is in If-None-Match.", ...tagged }
  },
  "keys.put": ({ parameters, requestBody, responses }) => {
    parameters.push(raw("The body is the bare value"), ...conditions)
    requestBody!.content["application/octet-stream"] = {
      schema: { type: "string", format: "binary", description: "Only with raw" }
    }
    responses[200] = { ...responses[200], ...tagged }
  },
  "keys.delete": ({ parameters }) => void parameters.push(...conditions),
  "keys.watch": ({ parameters }) =>
    void parameters.push(
      header("Last-Event-ID", "The id of the last event that has arrived. It replaces afterRevision")
    )
}
