/** Short forms for the flags, the arguments and the help of commands. */
import type { Option } from "effect"
import { Argument, Command, Flag } from "effect/cli"

export const text = (name: string, metavar: string, description: string): Flag.Flag<string> =>
  Flag.String(name).pipe(Flag.withMetavar(metavar), Flag.withDescription(description))

export const textOr = (name: string, metavar: string, description: string, byDefault: string): Flag.Flag<string> =>
  Flag.withDefault(text(name, metavar, description), byDefault)

export const optional = (name: string, metavar: string, description: string): Flag.Flag<string | undefined> =>
  Flag.withDefault(text(name, metavar, description), undefined)

/** As `optional`, with an `Option`. */
export const textOption = (name: string, metavar: string, description: string): Flag.Flag<Option.Option<string>> =>
  Flag.optional(text(name, metavar, description))

export const toggle = (name: string, description: string): Flag.Flag<boolean> =>
  Flag.Boolean(name).pipe(Flag.withDescription(description), Flag.withDefault(false))

export const argument = (name: string, description: string): Argument.Argument<string> =>
  Argument.String(name).pipe(Argument.withDescription(description))

/** The summary is also the line in the list of commands. */
export const help =
  (summary: string, details = "", ...examples: ReadonlyArray<string>) =>
  <Name extends string, Input, Shared, E, R>(
    command: Command.Command<Name, Input, Shared, E, R>
  ): Command.Command<Name, Input, Shared, E, R> =>
    command.pipe(
      Command.withDescription(`${summary}. ${details}`.trim()),
      Command.withShortDescription(summary),
      Command.withExamples(examples.map((command) => ({ command })))
    )
