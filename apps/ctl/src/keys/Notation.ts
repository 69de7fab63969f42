/**
 * The flags `--escaped` and `--base64`: the notation of keys and values on the command line, so that arguments can have
 * any bytes, and the output of `range` can be used as arguments.
 */
import { Effect } from "effect"
import { Flag } from "effect/cli"
import { UsageError } from "../Settings.ts"
import * as Text from "../terminal/Text.ts"
import type { Notation } from "../terminal/Text.ts"

export const flags = {
  escaped: Flag.Boolean("escaped").pipe(
    Flag.withDescription("Keys and values in the arguments have the escapes that range prints: \\n, \\t, \\\\, \\xff"),
    Flag.withDefault(false)
  ),
  base64: Flag.Boolean("base64").pipe(
    Flag.withDescription("Keys and values are in Base64, in the arguments and in the output of range"),
    Flag.withDefault(false)
  )
}

export const notationOf = (
  given: { readonly base64: boolean; readonly escaped: boolean }
): Effect.Effect<Notation, UsageError> =>
  given.escaped && given.base64
    ? Effect.fail(new UsageError({ message: "--escaped and --base64 exclude each other: give one" }))
    : Effect.succeed(given.escaped ? "escaped" : given.base64 ? "base64" : "text")

const wrong = (message: string): Effect.Effect<never, UsageError> => Effect.fail(new UsageError({ message }))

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
