/** Patterns in arguments. Without quotes, a shell replaces them by the names of files. */
import { Effect } from "effect"
import type { Failure } from "../Failure.ts"
import * as Text from "../terminal/Text.ts"
import { exists } from "./KeyPairs.ts"
import { wrong } from "./Output.ts"

const remedy = "If the shell has expanded a pattern, put it in quotes: '/app/**'"

/** Fails if a key or pattern had bytes that are not UTF-8. */
export const checkText = (text: string): Effect.Effect<void, Failure> =>
  Text.isGarbled(text)
    ? wrong(`the key ${text} is not valid UTF-8: set the terminal to UTF-8, or convert the script`)
    : Effect.void

export const warnIfExpanded = Effect.fnUntraced(function*([first]: ReadonlyArray<string>) {
  if (first !== undefined && (yield* exists(first))) {
    yield* Effect.logWarning(`${first} matches one key only, and is also a path on this machine. ${remedy}`)
  }
})

export const only = Effect.fnUntraced(function*(patterns: ReadonlyArray<string>) {
  if (patterns.length !== 1) return yield* wrong(`one pattern is needed, but there are ${patterns.length}. ${remedy}`)
  yield* checkText(patterns[0]!)
  yield* warnIfExpanded(patterns)
  return patterns[0]!
})
