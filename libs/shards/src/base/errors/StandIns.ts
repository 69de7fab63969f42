/**
 * A _stand-in_ takes the place of a result that cannot be stored, such as a `Response`. Most programs never read such a result, so only a
 * use of its stand-in is a mistake.
 *
 * Nothing of the result is stored, because even a plain field may have credentials. In JSON, a stand-in is an error with a tag of its own.
 */
import { Predicate } from "effect"
import { inspect } from "node:util"
import * as AsyncContexts from "../AsyncContexts.ts"
import * as Json from "../Json.ts"
import { Mistake } from "./Mistake.ts"

export interface Stored {
  readonly _tag: "Unstored"
  /** Which result it is, and why that cannot be stored. */
  readonly message: string
  /** No proxy can stand for a string. */
  readonly of: "object" | "list" | "string"
}

export const jsonOf = (value: unknown, message: string): Stored => ({
  _tag: "Unstored",
  message,
  of: Array.isArray(value) ? "list" : typeof value === "string" ? "string" : "object",
  ...Json.errorMark
})

export const isJson = (json: unknown): json is Stored =>
  Predicate.isTagged(json, "Unstored") && Predicate.hasProperty(json, "$error")

const stored = new WeakMap<object, Stored>()
let hasMadeOne = false
let isPassing = false

/** Each use calls `onUse`, and throws. By default, a use stops the body, the step or the handler that is running. */
export const make = (
  { message, of }: Stored,
  onUse: (error: Mistake) => void = (error) => AsyncContexts.current()?.refuse?.(error)
): object => {
  const use = (): never => {
    const error = new Mistake(message)
    onUse(error)
    throw error
  }
  // `console.log` reads the target, and `Array.isArray` its kind.
  const target = Object.assign(of === "list" ? [] : {}, { [inspect.custom]: () => `[${message}]` })
  const standIn = new Proxy(target, {
    // An `await` reads `then` of each value.
    get: (_, name) => name === "then" ? undefined : use(),
    getPrototypeOf: () => isPassing ? Error.prototype : use(),
    getOwnPropertyDescriptor: use,
    ownKeys: use,
    has: use,
    set: use,
    defineProperty: use,
    deleteProperty: use
  })
  hasMadeOne = true
  stored.set(standIn, { _tag: "Unstored", message, of, ...Json.errorMark })
  return standIn
}

export const storedOf = (value: unknown): Stored | undefined => stored.get(value as object)

/** Lets `encode` pass stand-ins on, which then look like errors. Undefined if this process has none. */
export const passing = <A>(encode: () => A): A | undefined => {
  if (!hasMadeOne) return undefined
  isPassing = true
  try {
    return encode()
  } finally {
    isPassing = false
  }
}
