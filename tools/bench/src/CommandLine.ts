/** What the commands `bench` and `soak` share: checks of flags, and the files that they write. */
import { Console, Effect, FileSystem, Option } from "effect"
import { Flag } from "effect/cli"
import { resolve } from "node:path"

export const positive = (flag: Flag.Flag<number>, name: string): Flag.Flag<number> =>
  Flag.filter(flag, (value) => value > 0, () => `--${name} must be more than 0`)

/** `npm run` changes the directory, but paths are meant from where it was called. */
export const absolute = (path: string): string => resolve(process.env.INIT_CWD ?? process.cwd(), path)

/** Creates the file at once, so that a wrong path fails before the measurement, which takes minutes. */
export const outputFile = Effect.fnUntraced(function*(path: Option.Option<string>) {
  const files = yield* FileSystem.FileSystem
  const file = Option.map(path, absolute)
  if (Option.isSome(file)) yield* files.writeFileString(file.value, "", { flag: "a" })
  return file
})

export const write = Effect.fnUntraced(function*(file: string, text: string) {
  const files = yield* FileSystem.FileSystem
  yield* files.writeFileString(file, text)
  yield* Console.log(`\nwritten to ${file}`)
})
