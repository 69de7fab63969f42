/**
 * Paths in settings. No shell reads a `.env` file, the `Environment=` of systemd or the `ENV` of a container, so `~`,
 * `$NAME`, `${NAME}` and `${NAME:-default}` are expanded here. Other settings are never expanded: a password may have a
 * `$`.
 */
import { Console, Effect, FileSystem, Result } from "effect"
import { CliError } from "effect/cli"
import { Variables } from "./Environment.ts"
import type { Variable } from "./Environment.ts"
import * as HomePath from "./HomePath.ts"

/**
 * Returns the path for the text of a flag or variable, which messages call `from`. Fails if a variable in it is not set.
 * If the text itself names a file or a directory with content, that is used, and `program` prints a warning: a name may
 * have a `$`, and earlier versions have stored data under such names.
 */
export const resolve = Effect.fnUntraced(function*(
  program: string,
  { from, text }: { readonly from: string; readonly text: string }
): Effect.fn.Return<string, CliError.UserError, FileSystem.FileSystem> {
  const literal = HomePath.expand(text)
  const last = Array.from(literal.matchAll(references)).at(-1)
  if (last === undefined) return literal
  const fileSystem = yield* FileSystem.FileSystem
  const expanded = Result.map(substitute(literal, yield* Variables, []), HomePath.expand)
  if (Result.isFailure(expanded)) {
    // The part up to the last name with a `$`.
    const end = literal.indexOf("/", last.index + last[0].length)
    if (yield* exists(fileSystem, end < 0 ? literal : literal.slice(0, end))) return literal
    const userMessage = `${from} "${text}" cannot be expanded: ${expanded.failure}. Write the full path`
    return yield* new CliError.UserError({ cause: undefined, userMessage })
  }
  if (!(yield* hasContent(fileSystem, literal))) return expanded.success
  yield* Console.warn(
    `${program}: ${from} is not expanded, because '${literal}' exists under this very name. ` +
      `To use ${expanded.success}, move it there while ${program} does not run`
  )
  return literal
})

/** The last two alternatives are those that only a shell knows: other `${…}`, `$(command)` and `~user`. */
const references = /\$([A-Za-z_]\w*)|\$\{([A-Za-z_]\w*)(?::-([^{}]*))?\}|\$[{(]|^~[\w.-]+(?=\/)/g

/** The value of a variable from a file can have variables itself. `outer` has those that are being expanded. */
const substitute = (
  text: string,
  variables: ReadonlyMap<string, Variable>,
  outer: ReadonlyArray<string>
): Result.Result<string, string> =>
  Result.gen(function*() {
    let result = ""
    let end = 0
    for (const { 0: whole, 1: bare, 2: name = bare, 3: otherwise, index } of text.matchAll(references)) {
      if (name === undefined) return yield* Result.fail(`only a shell knows what ${whole} means there`)
      if (outer.includes(name)) return yield* Result.fail(`the variable ${name} refers to itself`)
      const variable = variables.get(name)
      const value = variable?.value ?? otherwise
      if (value === undefined) return yield* Result.fail(`the variable ${name} is not set`)
      result += text.slice(end, index)
      result += variable?.file === "" ? value : yield* substitute(value, variables, [...outer, name])
      end = index + whole.length
    }
    return result + text.slice(end)
  })

/** True also if this user may not look, so that the program names that problem and does not start elsewhere. */
const exists = (fileSystem: FileSystem.FileSystem, path: string): Effect.Effect<boolean> =>
  Effect.match(fileSystem.stat(path), {
    onFailure: ({ reason }) => reason._tag !== "NotFound",
    onSuccess: () => true
  })

/** An empty directory is what remains after its data was moved. */
const hasContent = (fileSystem: FileSystem.FileSystem, path: string): Effect.Effect<boolean> =>
  Effect.matchEffect(fileSystem.readDirectory(path), {
    onFailure: () => exists(fileSystem, path),
    onSuccess: (names) => Effect.succeed(names.length > 0)
  })
