/** Values without a schema as JSON. One that JSON would alter becomes an object with a single tag, such as `{ "$date": … }`. Browsers use it too. */
// @effect-diagnostics globalDate:off
import * as Builtins from "./Builtins.ts"

type Path = Array<string | number>
type EncodeError = (error: Error) => unknown
type DecodeError = (fields: Record<string, unknown>) => Error

/** JSON and schemas use the call stack for each level. It ends at about 3000 levels. */
export const depthMax = 1000

/** A refusal names so many levels of its path. */
const pathLengthMax = 20

/** A value that cannot be stored. */
export class Refused extends Error {
  readonly path: Path = []
}

/** Stands beside the fields of an error. No other object has it, because a field that is `undefined` is left out. */
export const errorMark = { $error: { $undefined: true } } as const

/** Effect stores "nothing" as `null`, so a `null` at the top needs a tag. Without `encodeError`, an error is refused. */
export const encode = (value: unknown, encodeError?: EncodeError): unknown =>
  value === undefined ? null : value === null ? { $null: true } : write(value, [], encodeError)

export const decode = (json: unknown, decodeError: DecodeError = errorOf): unknown =>
  json === null ? undefined : read(json, decodeError)

export const errorOf: DecodeError = (fields) => Object.assign(new Error(), fields)

/** Whether this object of JSON stands for another kind of value. */
export const isTagged = (json: object): boolean => {
  const names = Object.keys(json)
  return names.length === 1 ? tags.has(names[0]!) : "$error" in json
}

const write = (value: unknown, parents: Array<object>, encodeError?: EncodeError): unknown => {
  if (value === null || typeof value === "string" || typeof value === "boolean") return value
  if (value === undefined) return { $undefined: true }
  // JSON has no -0, and a replay must get what the first pass has got.
  if (value === 0) return 0
  if (typeof value === "number") return Number.isFinite(value) ? value : { $number: String(value) }
  if (typeof value === "bigint") return { $bigint: String(value) }
  if (typeof value !== "object") throw refusal(`a ${typeof value}`)
  if (encodeError !== undefined && Builtins.isError(value)) return encodeError(value)
  if (parents.includes(value)) throw refusal("a circular reference")
  if (parents.length >= depthMax) throw refusal(`a value with more than ${depthMax} levels`, "use a flat list")
  parents.push(value)
  const json = writeObject(value, (part, name) => {
    try {
      return write(part, parents, encodeError)
    } catch (error) {
      if (error instanceof Refused && error.path.unshift(name) > pathLengthMax) error.path.pop()
      throw error
    }
  })
  parents.pop()
  return json
}

type Part = (value: unknown, name: Path[number]) => unknown

const writeObject = (value: object, part: Part): unknown => {
  if (Array.isArray(value) || !Builtins.isPlain(value)) return writeInstance(value, part)
  const fields = Object.entries(value).filter(([, field]) => field !== undefined)
    .map(([name, field]) => [name, part(field, name)] as const)
  return fields.length === 1 && tags.has(fields[0]![0]) ? { $object: fields } : Object.fromEntries(fields)
}

const writeInstance = (value: object, part: Part): unknown => {
  const kind = Builtins.kindOf(value)
  if (kind === "Uint8Array") return { $bytes: toBase64(value as Uint8Array) }
  const added = kind && Builtins.addedFieldOf(value)
  if (kind === undefined || added !== undefined) {
    throw refusal(
      added === undefined ? `an instance of ${value.constructor?.name}` : `the field ${added} of this ${kind}`,
      Array.isArray(value) ? "use [...list] in its place, and put the fields that you need beside it" : undefined
    )
  }
  if (kind === "Date") return { $date: (value as Date).toJSON() }
  const elements = Array.from(value as Iterable<unknown>, part)
  return kind === "Array" ? elements : kind === "Map" ? { $map: elements } : { $set: elements }
}

const refusal = (what: string, remedy = "use plain data in its place"): Refused =>
  new Refused(`${what} cannot be stored: ${remedy}`)

const read = (json: unknown, decodeError: DecodeError): unknown => {
  if (Array.isArray(json)) return json.map((part) => read(part, decodeError))
  if (typeof json !== "object" || json === null) return json
  const fields = Object.entries(json).map(([name, field]) => [name, read(field, decodeError)] as const)
  const tag = fields.length === 1 ? tags.get(fields[0]![0]) : undefined
  if (tag !== undefined) return tag(fields[0]![1] as never)
  const object = Object.fromEntries(fields)
  return "$error" in object && object.$error === undefined ? decodeError(object) : object
}

const tags = new Map<string, (content: never) => unknown>([
  ["$null", () => null],
  ["$undefined", () => undefined],
  ["$number", Number],
  ["$bigint", BigInt],
  ["$date", (text: string | null) => new Date(text ?? NaN)],
  ["$map", (pairs) => new Map(pairs)],
  ["$set", (elements) => new Set(elements)],
  ["$bytes", (text) => fromBase64(String(text))],
  ["$object", Object.fromEntries]
])

const toBase64 = (bytes: Uint8Array): string =>
  globalThis.Buffer?.from(bytes).toString("base64") ??
    btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""))

const fromBase64 = (text: string): Uint8Array =>
  globalThis.Buffer?.from(text, "base64") ?? Uint8Array.from(atob(text), (character) => character.charCodeAt(0))
