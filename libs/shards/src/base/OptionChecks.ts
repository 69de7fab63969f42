/** Checks the options that a program gives. It may have no compiler, and a variable is always a string. */
import { nearest } from "@dkv/cli/internal"
import { Predicate } from "effect"
import { ActorsError } from "./errors/ActorsError.ts"
import { Mistake } from "./errors/Mistake.ts"
import { shown } from "./ValueText.ts"

/** `"false"` is off. Throws at what is neither on nor off. */
export const isOn = (name: string, value: unknown): boolean => {
  if (!value || /^(?:false|0|no|off)$/i.test(String(value).trim())) return false
  if (/^(?:true|1|yes|on)$/i.test(String(value).trim())) return true
  throw new ActorsError({ message: `${name} is ${shown(value)}: write true or false` })
}

/** Throws at a promise or a map, which would count as an object without fields. */
export const record = <A>(name: string, value: A): A => {
  if (!Predicate.isPromise(value) && !(Predicate.isObject(value) && Predicate.isIterable(value))) return value
  throw new Error(`${name} must be a plain object, and not ${shown(value)}`)
}

/**
 * Returns a refusal for a field that is unknown. It names the one that was meant, as `attempts` for `maxAttempts`.
 * `synonyms` has the names that other libraries use for a known field.
 */
export const mistyped = (
  title: string,
  options: object | undefined,
  known: ReadonlyArray<string>,
  synonyms: Readonly<Record<string, RegExp>> = {}
): string | undefined => {
  if (options === undefined || options === null) return undefined
  if (!Predicate.isObject(options)) {
    return `${title} is ${shown(options)}: write an object with some of ${known.join(", ")}`
  }
  for (const name of surplusOf(options, known)) {
    const meant = known.find((one) => synonyms[one]?.test(name)) ?? nearest(name, known)
    if (meant !== undefined && options[meant] === undefined) {
      return `${title} has the unknown field "${name}": write ${meant}`
    }
  }
  const [name] = surplusOf(options, known)
  return name && `${title} has the unknown field "${name}". These are known: ${known.join(", ")}`
}

export const refuseSurplus = (title: string, options: unknown, known: ReadonlyArray<string>): void => {
  const [name] = surplusOf(options, known)
  if (name !== undefined) {
    throw new Mistake(`the field "${name}" in ${title} is unknown. These are known: ${known.join(", ")}`)
  }
}

/** For an argument after the last one that a function takes, as in `sleep("nap", 2, "days")`. */
export const refuseArgument = (title: string, surplus: unknown, remedy: string): void => {
  if (surplus !== undefined) throw new Mistake(`${title} does not take the argument ${shown(surplus)}: ${remedy}`)
}

export const surplusOf = (options: unknown, known: ReadonlyArray<string>): ReadonlyArray<string> =>
  Predicate.isObject(options)
    ? Object.keys(options).filter((name) => !known.includes(name) && options[name] !== undefined)
    : []
