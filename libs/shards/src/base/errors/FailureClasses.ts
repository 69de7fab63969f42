/**
 * Makes `instanceof` work for a `Failure` that was stored, or that another copy of dkv has made.
 *
 * A stored one has the names of its classes. A replay may run in a process that has never made an instance of them, so dkv cannot look
 * them up. It gets each class from `instanceof` itself, and then gives the failure the methods of that class.
 */
import { Mistake } from "./Mistake.ts"

/** The prototype of `Failure` has it, in each copy of dkv. */
const brand = Symbol.for("dkv/Failure")
const restoredAs = Symbol.for("dkv/Failure/subclass")

/** What a stored failure keeps of its subclass. */
export interface Subclass {
  /** From its own class up to the last one below `Failure`. */
  readonly classes: ReadonlyArray<string>
  readonly fields?: Readonly<Record<string, unknown>>
  /** The names of the fields that were not stored. */
  readonly lost?: ReadonlyArray<string>
}

export const install = (base: Function): void => {
  Object.defineProperty(base.prototype, brand, { value: true })
  Object.defineProperty(base, Symbol.hasInstance, { value: hasInstance, writable: true, configurable: true })
}

/**
 * Undefined for a plain `Failure`.
 *
 * @param stored the fields that each `Failure` keeps
 * @param keeps whether the value of any other field is stored
 */
export const subclassOf = (
  failure: Error,
  stored: object,
  keeps: (value: unknown) => boolean
): Subclass | undefined => {
  const before = restoredOf(failure)
  const classes = before?.classes ?? classesOf(failure)
  if (classes.length === 0) return undefined
  const own = Object.entries(failure).filter(([name, value]) =>
    value !== undefined && !(name in stored) && !["cause", "data", "name", "stack"].includes(name)
  )
  const kept = own.filter(([, value]) => keeps(value))
  const lost = [...before?.lost ?? [], ...own.filter((field) => !kept.includes(field)).map(([name]) => name)]
  return { classes, ...kept.length > 0 && { fields: Object.fromEntries(kept) }, ...lost.length > 0 && { lost } }
}

/** A field that was lost throws when it is read, because `undefined` would lead the program into a wrong branch. */
export const restore = <E extends Error>(failure: E, given: unknown): E => {
  const { classes, fields, lost } = Object(given) as Partial<Subclass>
  if (!Array.isArray(classes)) return failure
  const define = (name: string, value: unknown): boolean =>
    Reflect.defineProperty(failure, name, { value, enumerable: true, writable: true, configurable: true })
  for (const [name, value] of Object.entries(fields ?? {})) define(name, value)
  const missing = (Array.isArray(lost) ? lost.map(String) : []).filter((name) => !(name in failure))
  for (const name of missing) {
    const get = (): never => {
      throw new Mistake(
        `the field ${name} of this ${String(classes[0])} was not stored: put it into data, as plain data`
      )
    }
    Object.defineProperty(failure, name, { get, set: define.bind(undefined, name), configurable: true })
  }
  return Object.defineProperty(failure, restoredAs, { value: { classes, lost: missing } satisfies Subclass })
}

function hasInstance(this: Function, value: unknown): boolean {
  if (typeof value !== "object" || value === null || !(brand in value)) return false
  if (Object.hasOwn(this.prototype, brand) || Object.prototype.isPrototypeOf.call(this.prototype, value)) return true
  if (restoredOf(value)?.classes.includes(this.name) !== true) return false
  if (this.name === "") throw new Mistake(nameless)
  Reflect.setPrototypeOf(value, this.prototype)
  return true
}

const restoredOf = (failure: object): Subclass | undefined => Reflect.get(failure, restoredAs)

const classesOf = (instance: object): Array<string> => {
  const prototype: object | null = Object.getPrototypeOf(instance)
  return prototype === null || Object.hasOwn(prototype, brand)
    ? []
    : [String(prototype.constructor.name), ...classesOf(prototype)]
}

const nameless = "instanceof cannot tell whether a stored Failure has this class, because the class has no name: " +
  `give it one, as in static name = "Declined"`
