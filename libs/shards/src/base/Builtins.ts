/**
 * Recognizes the built-in objects of JavaScript, also those of another realm. Under Jest, the values that Node makes have such classes.
 * Browsers use it too.
 */

export type Kind = "Array" | "Date" | "Map" | "Set" | "Uint8Array"

export const isError = (value: unknown): value is Error => value instanceof Error || tagOf(value) === "Error"

/** Whether it has no class. */
export const isPlain = (value: object): boolean => {
  const prototype: unknown = Object.getPrototypeOf(value)
  return prototype === null || Object.getPrototypeOf(prototype) === null
}

/** Undefined for any other class, and for a subclass that adds a field or a method. A `Buffer` counts as a `Uint8Array`. */
export const kindOf = (value: object): Kind | undefined => {
  const prototype: object = Object.getPrototypeOf(value)
  if (prototype === Array.prototype) return "Array"
  if (globalThis.Buffer?.isBuffer(value)) return "Uint8Array"
  const kind = (Array.isArray(value) ? "Array" : tagOf(value)) as Kind
  const length = chainLengths.get(kind)
  if (length === undefined) return undefined
  const chain: Array<object> = []
  for (let one: object | null = prototype; one !== null; one = Object.getPrototypeOf(one)) chain.push(one)
  if (chain.at(-length)?.constructor.name !== kind) return undefined
  if (chain.length === length) return kind
  // Fake timers have a subclass of `Date` that adds only `constructor`.
  const isElement = (name: string): boolean => name === "length" || /^\d+$/.test(name)
  const added = [value, ...chain.slice(0, -length)].flatMap((one) => Object.getOwnPropertyNames(one))
  return added.every((name) => name === "constructor" || isElement(name)) ? kind : undefined
}

/** The first field that a list, a date, a map or a set has besides its content. */
export const addedFieldOf = (value: object): string | undefined => {
  if (!Array.isArray(value)) return Object.keys(value).find((name) => name !== "constructor")
  // The names of all elements would take much longer.
  return Object.values(value).length === value.length
    ? undefined
    : Object.keys(value).find((name) => !/^\d+$/.test(name))
}

/** The number of prototypes of an instance, with that of `Object`. */
const chainLengths = new Map<Kind, number>([["Array", 2], ["Date", 2], ["Map", 2], ["Set", 2], ["Uint8Array", 3]])

const tagOf = (value: unknown): string => Object.prototype.toString.call(value).slice("[object ".length, -1)
