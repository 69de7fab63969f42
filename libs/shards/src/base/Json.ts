/** Values without a schema as JSON. One that JSON would alter becomes an object with a single tag, such as `{ "$date": … }`. Browsers use it too. */
// @effect-diagnostics globalDate:off
import * as Builtins from "./Builtins.ts"

type Path = Array<string | number>
type Fields = Record<string, unknown>
type EncodeError = (error: Error) => unknown
type DecodeError = (fields: Fields) => Error

/** JSON and schemas use the call stack for each level. It ends at about 3000 levels. */
export const depthMax = 1000

/** A refusal names so many levels of its path. */
const pathLengthMax = 20

/** V8 makes this test free within `for … in`, unlike `Object.hasOwn`. */
const { hasOwnProperty } = Object.prototype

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

/** Whether two results of `encode` have the same text. It stops at the first difference. */
export const isSame = (one: unknown, other: unknown): boolean => {
  if (one === other) return true
  if (typeof one !== "object" || typeof other !== "object" || one === null || other === null) return false
  if (Array.isArray(one) || Array.isArray(other)) {
    return Array.isArray(one) && Array.isArray(other) && one.length === other.length &&
      one.every((element, at) => isSame(element, other[at]))
  }
  const names = Object.keys(one)
  const otherNames = Object.keys(other)
  return names.length === otherNames.length &&
    names.every((name, at) => name === otherNames[at] && isSame((one as Fields)[name], (other as Fields)[name]))
}

const write = (value: unknown, parents: Array<object>, encodeError?: EncodeError): unknown => {
  if (value === null || typeof value === "string" || typeof value === "boolean") return value
  if (value === undefined) return { $undefined: true }
  // JSON has no -0, and a replay must get what the first pass has got.
  if (value === 0) return 0
  if (typeof value === "number") return Number.isFinite(value) ? value : { $number: String(value) }
  if (typeof value === "bigint") return { $bigint: String(value) }
  if (typeof value !== "object") throw refusal(`a ${typeof value}`)
  const isPlain = Object.getPrototypeOf(value) === Object.prototype
  if (!isPlain && encodeError !== undefined && Builtins.isError(value)) return encodeError(value)
  if (parents.includes(value)) throw refusal("a circular reference")
  if (parents.length >= depthMax) throw refusal(`a value with more than ${depthMax} levels`, "use a flat list")
  parents.push(value)
  const json = isPlain || (!Array.isArray(value) && Builtins.isPlain(value))
    ? writeFields(value as Fields, parents, encodeError)
    : writeInstance(value, parents, encodeError)
  parents.pop()
  return json
}

const writePart = (value: unknown, name: Path[number], parents: Array<object>, encodeError?: EncodeError): unknown => {
  try {
    return write(value, parents, encodeError)
  } catch (error) {
    if (error instanceof Refused && error.path.unshift(name) > pathLengthMax) error.path.pop()
    throw error
  }
}

/** A large state has thousands of objects, and each call copies them. So this makes no list of entries. */
const writeFields = (value: Fields, parents: Array<object>, encodeError?: EncodeError): unknown => {
  let json: Fields = {}
  let count = 0
  for (const name in value) {
    const field = hasOwnProperty.call(value, name) ? value[name] : undefined
    if (field === undefined) continue
    const part = writePart(field, name, parents, encodeError)
    // An assignment would set the prototype.
    if (name === "__proto__") json = { ...json, [name]: part }
    else json[name] = part
    count++
  }
  return count === 1 && tags.has(Object.keys(json)[0]!) ? { $object: Object.entries(json) } : json
}

const writeInstance = (value: object, parents: Array<object>, encodeError?: EncodeError): unknown => {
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
  const elements: Array<unknown> = []
  for (const element of value as Iterable<unknown>) {
    elements.push(writePart(element, elements.length, parents, encodeError))
  }
  return kind === "Array" ? elements : kind === "Map" ? { $map: elements } : { $set: elements }
}

const refusal = (what: string, remedy = "use plain data in its place"): Refused =>
  new Refused(`${what} cannot be stored: ${remedy}`)

const read = (json: unknown, decodeError: DecodeError): unknown => {
  if (typeof json !== "object" || json === null) return json
  if (Array.isArray(json)) return json.map((part) => read(part, decodeError))
  const object: Fields = { ...json }
  let count = 0
  for (const name in object) {
    if (!hasOwnProperty.call(object, name)) continue
    const field = object[name]
    if (typeof field === "object") object[name] = read(field, decodeError)
    count++
  }
  const tag = count === 1 ? tags.get(Object.keys(object)[0]!) : undefined
  if (tag !== undefined) return tag(Object.values(object)[0] as never)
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
