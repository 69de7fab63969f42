/** A result in the three formats of `-w`: for people and pipes, for programs, and as a table. */
import { Effect, Option } from "effect"
import { ExitCode } from "./ExitCode.ts"
import { Failure } from "./Failure.ts"
import { Screen } from "./terminal/Screen.ts"
import type { ScreenError } from "./terminal/Screen.ts"
import type { Format } from "./Settings.ts"
import * as Table from "./terminal/Table.ts"
import * as Text from "./terminal/Text.ts"

export interface Answer {
  /** Exact bytes, or lines of text. */
  readonly simple: Uint8Array | string
  readonly json: unknown
  readonly head: ReadonlyArray<string>
  readonly rows: ReadonlyArray<ReadonlyArray<string>>
}

/** Writes the result. Exact bytes get a line break only at a terminal, so that the prompt starts on a new line. */
export const print = Effect.fnUntraced(function*(format: Format, answer: Answer): Effect.fn.Return<
  void,
  ScreenError,
  Screen
> {
  const screen = yield* Screen
  if (format === "json") return yield* screen.write(Text.encode(`${JSON.stringify(answer.json)}\n`))
  if (format === "table") return yield* screen.write(Text.encode(Table.render(answer.head, answer.rows)))
  if (typeof answer.simple === "string") return yield* screen.write(Text.encode(answer.simple))
  yield* screen.write(answer.simple)
  if (screen.isTerminal && answer.simple.at(-1) !== 0x0a) yield* screen.write(Text.encode("\n"))
})

/** Writes the result of a change. If that fails, the change was still made. */
export const printChange = (format: Format, answer: Answer): Effect.Effect<void, Failure, Screen> =>
  Effect.mapError(
    print(format, answer),
    ({ message }) =>
      Failure.of(ExitCode.unknown, `the change was made, but its answer could not be printed: ${message}`)
  )

/** A change of keys: the revision after it, and the number of deleted keys. */
export const changed = (revision: number, deleted: Option.Option<number>): Answer => ({
  simple: Option.match(deleted, { onNone: () => "OK\n", onSome: (count) => `${count}\n` }),
  json: { revision, ...(Option.isSome(deleted) && { deleted: deleted.value }) },
  head: Option.isSome(deleted) ? ["revision", "deleted"] : ["revision"],
  rows: [[String(revision), ...Option.match(deleted, { onNone: () => [], onSome: (count) => [String(count)] })]]
})
