/** Patterns in arguments. Without quotes, a shell replaces them by the names of files. */
import { Effect } from "effect"
import { exists } from "./KeyPairs.ts"
import { wrong } from "./Output.ts"

const remedy = "If the shell has expanded a pattern, put it in quotes: '/app/**'"

export const warnIfExpanded = Effect.fnUntraced(function*([first]: ReadonlyArray<string>) {
  if (first !== undefined && (yield* exists(first))) {
    yield* Effect.logWarning(`${first} matches one key only, and is also a path on this machine. ${remedy}`)
  }
})

export const only = Effect.fnUntraced(function*(patterns: ReadonlyArray<string>) {
  if (patterns.length !== 1) return yield* wrong(`one pattern is needed, but there are ${patterns.length}. ${remedy}`)
  yield* warnIfExpanded(patterns)
  return patterns[0]!
})
