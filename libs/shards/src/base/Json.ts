/** Values without a schema as JSON. One that JSON would alter becomes an object with a single tag, such as `{ "$date": … }`. Browsers use it too. */
// @effect-diagnostics globalDate:off

type Path = Array<string | number>
type EncodeError = (error: Error) => unknown
type DecodeError = (fields: Record<string, unknown>) => Error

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

const write = (value: unknown, parents: Array<object>, encodeError?: EncodeError): unknown => {
  if (value === null || typeof value === "string" || typeof value === "boolean") return value
  if (value === undefined) return { $undefined: true }
  // JSON has no -0, and a replay must get what the first pass has got.
  if (value === 0) return 0
  if (typeof value === "number") return Number.isFinite(value) ? value : { $number: String(value) }
  if (typeof value === "bigint") return { $bigint: String(value) }
  if (typeof value !== "object") throw refusal(`a ${typeof value}`)
  if (encodeError !== undefined && value instanceof Error) return encodeError(value)
  if (parents.includes(value)) throw refusal("a circular reference")
  parents.push(value)
  const json = writeObject(value, (part, name) => {
    try {
      return write(part, parents, encodeError)
    } catch (error) {
      if (error instanceof Refused) error.path.unshift(name)
      throw error
    }
  })
  parents.pop()
  return json
}

const writeObject = (value: object, part: (value: unknown, name: Path[number]) => unknown): unknown => {
  if (Array.isArray(value)) return Array.from(value, part)
  if (value instanceof Date) return { $date: value.toJSON() }
  if (value.constructor === Map) return { $map: Array.from(value as Iterable<unknown>, part) }
  if (value.constructor === Set) return { $set: Array.from(value as Iterable<unknown>, part) }
  if (value instanceof Uint8Array) return { $bytes: toBase64(value) }
  const prototype: unknown = Object.getPrototypeOf(value)
  if (prototype !== null && Object.getPrototypeOf(prototype) !== null) {
    throw refusal(`an instance of ${value.constructor.name}`)
  }
  const fields = Object.entries(value).filter(([, field]) => field !== undefined)
    .map(([name, field]) => [name, part(field, name)] as const)
  return fields.length === 1 && tags.has(fields[0]![0]) ? { $object: fields } : Object.fromEntries(fields)
}

const refusal = (what: string): Refused => new Refused(`${what} cannot be stored: use plain data in its place`)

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
