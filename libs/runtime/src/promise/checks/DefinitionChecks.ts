/** Refuses unknown options, and definitions that lack a required part. */
import { only } from "@dkv/client/internal"
import { shown } from "@dkv/shards/base/ValueText"

/** A program may have no compiler, and a mistyped `undo` must not be dropped in silence. */
export const known = (...names: ReadonlyArray<string>): (title: string, options: unknown) => void => {
  const check = only(Object.fromEntries(names.map((name) => [name, true])))
  return (title, options) => {
    const fault = check(options)
    if (fault !== undefined) throw new Error(`the last argument of ${title}${fault}`)
  }
}

/** Throws unless a part that a definition needs has this type. */
export const needs = (title: string, value: unknown, type: "string" | "function" | "object", example: string): void => {
  if (typeof value !== type || value === null) {
    throw new Error(`${title} is ${shown(value)}: write for example ${example}`)
  }
}
