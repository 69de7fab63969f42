/** The OpenAPI 3.1 document of an application. Its schemas are JSON Schema 2020-12, as those of the catalog (§4.8.24). */
import { JsonPointer } from "effect"
import { unescape } from "node:querystring"
import { statuses } from "@dkv/workflows/journal/Format"
import { defaultPrefix } from "../Options.ts"
import type { Actor, Catalog, Described, Workflow } from "@dkv/shards/delivery/relay/Catalog"
import { Problem } from "@dkv/shards/delivery/relay/Problem"
import { type Name, routes } from "./RequestParsing.ts"
import * as HttpValues from "./HttpValues.ts"

interface Endpoint {
  readonly route: Name
  readonly type: string
  readonly name?: string
  readonly summary: string
  readonly body?: object | undefined
  readonly responses: object
  /** On a route that actors have too. */
  readonly isOfRun?: boolean
  readonly parameters?: ReadonlyArray<object>
}

/** The named schemas of a document. Mutable. */
class Components {
  readonly schemas: Record<string, Described> = {}
  readonly problem: Described = this.add("Problem", HttpValues.describe(Problem, "output"))

  /** Returns a reference. The definitions of the schema become components too, because `#` is now the whole document. */
  add(title: string, { $defs, ...schema }: Described): Described {
    const own = this.reserve(title)
    const definitions = Object.entries($defs ?? {}) as Array<[string, Described]>
    const names = new Map(
      definitions.map(([name]) => [`#/$defs/${JsonPointer.escapeToken(name)}`, this.reserve(`${title}.${name}`)])
    )
    const moved = (reference: string): string =>
      reference.startsWith("#")
        ? `#/components/schemas/${names.get(unescape(reference)) ?? own + reference.slice(1)}`
        : reference
    const rewritten = (one: Described): Described =>
      JSON.parse(
        JSON.stringify(one, (key, value) => key === "$ref" && typeof value === "string" ? moved(value) : value)
      )
    this.schemas[own] = rewritten({ ...schema, $schema: undefined })
    for (const [at, name] of [...names.values()].entries()) this.schemas[name] = rewritten(definitions[at]![1])
    return { $ref: moved("#") }
  }

  /** A body is optional by default (§4.8.13.1). A schema without a type may belong to a call without a payload. */
  body(title: string, payload: Described): object | undefined {
    return payload.type === "null" ? undefined : {
      ...content("The payload", this.add(`${title}.payload`, payload)),
      required: isRequired(payload)
    }
  }

  failed(title: string, error: Described): object {
    return content("A declared error", { allOf: [this.problem, struct({ error: this.add(`${title}.error`, error) })] })
  }

  /** §4.8.7.1 limits the characters of a name. */
  private reserve(title: string): string {
    const name = title.replace(/[^\w.-]/g, "_")
    if (name in this.schemas) return this.reserve(`${name}_`)
    this.schemas[name] = {}
    return name
  }
}

/** `prefix` is given for a member, which serves many applications and has logins. */
export const of = ({ actors, workflows }: Catalog, basePath: string, prefix: string | undefined): object => {
  const components = new Components()
  const endpoints = [
    ...actors.flatMap((one) => ofActor(one, components)),
    ...workflows.flatMap((one) => ofWorkflow(one, components)),
    ...workflows.filter(({ name }) => !actors.some((one) => one.name === name && one.state)).map(ofProgress),
    ...[...workflows, ...actors].flatMap((one) => ofStreams(one, components))
  ]
  const securitySchemes = { password: { type: "http", scheme: "basic" }, token: { type: "http", scheme: "bearer" } }
  return {
    openapi: "3.1.0",
    info: { title: "Actors and workflows", version: "1" },
    // A framework may have removed the base path. A relative URL starts at the place of the document (§4.8.5.1).
    servers: [{ url: basePath || "." }],
    paths: Object.fromEntries(endpoints.map((endpoint) => pathOf(endpoint, components, prefix))),
    components: { schemas: components.schemas, ...prefix !== undefined && { securitySchemes } },
    ...prefix !== undefined && { security: [{}, { password: [] }, { token: [] }] }
  }
}

const isRequired = (schema: Described): boolean =>
  "type" in schema || "$ref" in schema ||
  ((schema.oneOf ?? schema.anyOf ?? schema.allOf) as Array<Described> | undefined)?.every((one) =>
    one.type !== "null" && isRequired(one)
  ) === true

const text = { type: "string" }

const struct = (properties: object): object => ({ type: "object", properties, required: Object.keys(properties) })

const content = (description: string, schema: object, type = "application/json"): object => ({
  description,
  content: { [type]: { schema } }
})

const stored = { 202: content("It is stored", { type: "object" }) }

const ofActor = ({ calls, name: type, state }: Actor, components: Components): Array<Endpoint> => {
  const endpoints = calls.flatMap(({ error, name, payload, success }): Array<Endpoint> => {
    const title = `${type}.${name}`
    const body = components.body(title, payload)
    const responses = {
      200: content("The result", components.add(`${title}.result`, success)),
      422: components.failed(title, error)
    }
    return [
      { route: "call", type, name, body, summary: `Call ${name}, and wait for its result`, responses },
      { route: "send", type, name, body, summary: `Store the message ${name}`, responses: stored }
    ]
  })
  if (state === undefined) return endpoints
  const now = content("The state", components.add(`${type}.state`, state.schema))
  const events = content("The data of each event is the state", text, "text/event-stream")
  return [
    ...endpoints,
    { route: "state", type, summary: "Read the state", responses: { 200: now } },
    { route: "changes", type, summary: "Follow the state", responses: { 200: events } }
  ]
}

const ofWorkflow = (
  { error, events, ifExists, name: type, payload, success }: Workflow,
  components: Components
): Array<Endpoint> => {
  const [body, result] = [components.body(type, payload), components.add(`${type}.result`, success)]
  const open = statuses.filter((status) => status !== "completed" && status !== "failed")
  const responses = {
    200: content("The run has completed", struct({ key: text, status: { const: "completed" }, result })),
    202: content("The run has not ended within the timeout", struct({ key: text, status: { enum: open } })),
    422: components.failed(type, error)
  }
  return [
    {
      route: "start",
      type,
      body,
      summary: "Start a run",
      ...ifExists && { parameters: startOptionsOf(ifExists, events) },
      responses: { 202: content("The run is stored", struct({ key: text })) }
    },
    { route: "execute", type, body, summary: "Start a run, and wait for its result", responses },
    { route: "result", type, summary: "Wait for the result of a run", responses },
    ...events.map(({ name, payload }): Endpoint => ({
      route: "emit",
      type,
      name,
      body: components.body(`${type}.${name}`, payload),
      summary: `Send the event ${name} to a run`,
      parameters: [idempotencyKey],
      responses: stored
    }))
  ]
}

const idempotencyKey = { in: "header", name: "Idempotency-Key", schema: text }

/** OpenAPI cannot describe a body that depends on a parameter, so the description does. */
const startOptionsOf = (ifExists: ReadonlyArray<string>, events: Workflow["events"]): Array<object> => {
  const names = ifExists.includes("rerun") ? events.filter(({ repeats }) => repeats).map(({ name }) => name) : []
  const option = (name: string, description: string, values: ReadonlyArray<string>): object => ({
    in: "query",
    name,
    description,
    schema: { ...text, enum: values }
  })
  return [
    option("ifExists", "What happens if the key has a run", ["keep", ...ifExists]),
    ...names.length === 0
      ? []
      : [option("event", "An event for the run. The body is then {\"payload\": …, \"value\": …}", names)],
    idempotencyKey
  ]
}

/** OpenAPI 3.1 cannot describe the single events of a response. This extension has the name of that field in 3.2. */
const eventsOf = (description: string, data: object): object => ({
  200: {
    description,
    content: {
      "text/event-stream": {
        schema: text,
        "x-itemSchema": struct({ data: { ...text, contentMediaType: "application/json", contentSchema: data } })
      }
    }
  },
  204: { description: "The reader has had all events" }
})

const ofProgress = ({ name: type }: Workflow): Endpoint => ({
  route: "changes",
  isOfRun: true,
  type,
  summary: "Follow the status and the labels of a run",
  responses: eventsOf(
    "The data of each event has the key, the status and the labels",
    struct({ key: text, status: { enum: statuses }, labels: { type: "object", additionalProperties: text } })
  )
})

const ofStreams = ({ name: type, streams = [], ...owner }: Actor | Workflow, components: Components): Array<Endpoint> =>
  streams.map(({ name, value }) => ({
    route: "stream",
    isOfRun: "events" in owner,
    type,
    name,
    summary: `Follow the stream ${name}`,
    parameters: [
      { in: "query", name: "after", description: "The position of the last entry that the reader has", schema: text },
      {
        in: "query",
        name: "last",
        description: "Begin with so many of the newest entries",
        schema: { type: "integer", minimum: 0 }
      },
      { in: "query", name: "follow", description: "Wait for more entries", schema: { type: "boolean", default: true } },
      { in: "header", name: "Last-Event-ID", description: "It takes the place of after", schema: text }
    ],
    responses: eventsOf("The data of each event is an entry", {
      type: "object",
      properties: {
        position: text,
        value: components.add(`${type}.${name}.value`, value),
        step: text,
        attempt: text,
        isMarker: { const: true },
        missed: { type: "integer" }
      },
      required: ["position", "value"]
    })
  }))

const pathOf = (
  { body, isOfRun, name, parameters: own = [], responses, route, summary, type }: Endpoint,
  { problem }: Components,
  prefix = defaultPrefix
): [string, object] => {
  const { method, segments, time } = routes[route]
  const id = isOfRun === true ? "key" : segments[1]?.toLowerCase()
  const parameters = [
    id && { in: "path", name: id, required: true, schema: text },
    time && { in: "query", name: time, description: "A time such as 30s", schema: text },
    prefix !== defaultPrefix && { in: "query", name: "prefix", required: true, schema: { ...text, enum: [prefix] } },
    (route === "call" || route === "send") && idempotencyKey,
    ...own
  ]
  const operation = {
    operationId: [route, type, name].filter(Boolean).join("."),
    tags: [type],
    summary,
    parameters: parameters.filter(Boolean),
    requestBody: body,
    responses: { ...responses, default: content("After 504, the request may have taken effect", problem) }
  }
  const path = [route, encodeURIComponent(type), id && `{${id}}`, name && encodeURIComponent(name)]
  return [`/${path.filter(Boolean).join("/")}`, { [method.toLowerCase()]: operation }]
}
