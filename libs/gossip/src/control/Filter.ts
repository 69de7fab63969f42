/** Selects keys by a list of patterns. The last one that matches decides, and one with `!` in front excludes. */
import { Malformed } from "../Bytes.ts"
import * as Pattern from "../grants/Pattern.ts"
import * as Limits from "../Limits.ts"

export interface Filter {
  /** All selected keys begin with it. */
  readonly prefix: string
  readonly selects: (key: string) => boolean
}

/** If the first filter excludes, or there is none, other keys are selected. Throws `Malformed`. */
export const parse = (filters: ReadonlyArray<string>): Filter => {
  if (filters.length > Limits.filtersMax) {
    throw new Malformed(`there are ${filters.length} filters, and the limit is ${Limits.filtersMax}`)
  }
  const steps = filters.map((text) => ({
    includes: !text.startsWith("!"),
    pattern: Pattern.check(text.replace(/^!/, ""))
  }))
  const byDefault = steps[0]?.includes !== true
  const prefixes = steps.filter(({ includes }) => includes).map(({ pattern }) => Pattern.prefixOf(pattern))
  return {
    prefix: byDefault ? "" : prefixes.find((one) => prefixes.every((other) => other.startsWith(one))) ?? "",
    selects: (key) => steps.findLast(({ pattern }) => Pattern.matches(pattern, key))?.includes ?? byDefault
  }
}
