/** Reads the lines of a text in UTF-8 or UTF-16. */
import { TextFile } from "@dkv/cli"
import { Effect, Result, Schema, Stream } from "effect"

/** A line that cannot be read. `line` is its number, from 1. */
export class LineError extends Schema.TaggedError<LineError>()("LineError", {
  line: Schema.Number,
  message: Schema.String
}) {}

export type Line = readonly [number: number, text: string]

export interface Limit {
  readonly charactersMax: number
  /** The message for a longer line, which begins with `start`. */
  readonly describe: (start: string) => string
}

/** The lines with their numbers, without the empty ones. */
export const read = <E, R>(
  input: Stream.Stream<Uint8Array, E, R>,
  limit: Limit
): Stream.Stream<Line, E | LineError, R> =>
  Stream.suspend(() => {
    let decoder: InstanceType<typeof TextDecoder> | undefined
    let rest = ""
    let number = 0
    // Only the new text is searched, because a line can have thousands of chunks.
    const split = (text: string, isEnd: boolean): ReadonlyArray<Line> => {
      const lines = text.split("\n")
      lines[0] = rest + lines[0]!
      rest = isEnd ? "" : lines.pop()!
      return lines.map((line) => [++number, line] as const).filter(([, line]) => line.trim() !== "")
    }
    const decode = (chunk: Uint8Array | undefined) =>
      Effect.suspend(() => {
        decoder ??= new TextDecoder(TextFile.encodingOf(chunk ?? new Uint8Array(0)), { fatal: true })
        const result = Result.try(() =>
          split(decoder!.decode(chunk, { stream: chunk !== undefined }), chunk === undefined)
        )
        if (Result.isFailure(result)) {
          const line = number + 1 + (chunk === undefined ? 0 : linesBeforeWrong(chunk))
          return Effect.fail(new LineError({ line, message: "this is not text in UTF-8 or UTF-16" }))
        }
        return rest.length > limit.charactersMax
          ? Effect.fail(new LineError({ line: number + 1, message: limit.describe(rest) }))
          : Effect.succeed(result.success)
      })
    const all: Stream.Stream<Uint8Array | undefined, E, R> = Stream.concat(input, Stream.make(undefined))
    return Stream.flatMap(Stream.mapEffect(all, decode), Stream.fromIterable)
  })

/** The number of line ends before the first line that is not UTF-8. The chunk may begin and end within a character. */
const linesBeforeWrong = (chunk: Uint8Array): number => {
  let start = 0
  while (start < 3 && (chunk[start]! & 0xc0) === 0x80) start++
  for (let lines = 0; start < chunk.length; lines++) {
    const end = chunk.indexOf(0x0a, start) + 1 || chunk.length
    const decoder = new TextDecoder("utf-8", { fatal: true })
    const line = chunk.subarray(start, end)
    if (Result.isFailure(Result.try(() => decoder.decode(line, { stream: end === chunk.length })))) return lines
    start = end
  }
  return 0
}
