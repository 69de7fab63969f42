import { only } from "@dkv/client/internal"

/** A program may have no compiler, and a mistyped `undo` must not be dropped in silence. */
export const known = (...names: ReadonlyArray<string>): (title: string, options: unknown) => void => {
  const check = only(Object.fromEntries(names.map((name) => [name, true])))
  return (title, options) => {
    const fault = check(options)
    if (fault !== undefined) throw new Error(`the last argument of ${title}${fault}`)
  }
}
