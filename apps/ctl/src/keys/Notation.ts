/**
 * The flags `--escaped` and `--base64`: the notation of keys and values on the command line, so that arguments can have
 * any bytes, and the output of `range` can be used as arguments.
 */
import { Effect } from "effect"
import * as Params from "../Params.ts"
import * as Text from "../terminal/Text.ts"
import type { Notation } from "../terminal/Text.ts"
import { type UsageError, wrong } from "../UsageError.ts"

export const flags = {
  escaped: Params.toggle(
    "escaped",
    "Keys and values in the arguments have the escapes that range prints: \\n, \\t, \\\\, \\xff"
  ),
  base64: Params.toggle("base64", "Keys and values are in Base64, in the arguments and in the output of range")
}

export const notationOf = (
  given: { readonly base64: boolean; readonly escaped: boolean }
): Effect.Effect<Notation, UsageError> =>
  given.escaped && given.base64
    ? wrong("--escaped and --base64 exclude each other: give one")
    : Effect.succeed(given.escaped ? "escaped" : given.base64 ? "base64" : "text")

/**
 * The bytes of an argument. `what` is its name in messages. `advice` is added to the message if the bytes cannot be
 * text.
 */
export const bytesOf = (
  what: string,
  text: string,
  notation: Notation,
  advice = ""
): Effect.Effect<Uint8Array, UsageError> => {
  if (Text.isGarbled(text)) {
    return wrong(`${what} has bytes that are not UTF-8, which an argument cannot carry: use --escaped${advice}`)
  }
  switch (notation) {
    case "text":
      return Effect.succeed(Text.encode(text))
    case "escaped": {
      const bytes = Text.fromOneLine(text)
      return bytes instanceof Uint8Array
        ? Effect.succeed(bytes)
        : wrong(`${what} has the escape ${bytes.unknown}, which has no meaning: write a backslash as \\\\`)
    }
    case "base64": {
      const bytes = Text.fromBase64(text)
      return bytes === undefined ? wrong(`${what} "${text}" is not Base64`) : Effect.succeed(bytes)
    }
  }
}
