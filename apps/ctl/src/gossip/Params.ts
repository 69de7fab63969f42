/** Short forms for the flags and the help of the gossip commands. */
import { Command, Flag } from "effect/cli"

export const text = (name: string, metavar: string, description: string): Flag.Flag<string> =>
  Flag.String(name).pipe(Flag.withMetavar(metavar), Flag.withDescription(description))

export const textOr = (name: string, metavar: string, description: string, byDefault: string): Flag.Flag<string> =>
  Flag.withDefault(text(name, metavar, `${description} (default: ${byDefault})`), byDefault)

export const optional = (name: string, metavar: string, description: string): Flag.Flag<string | undefined> =>
  Flag.withDefault(text(name, metavar, description), undefined)

export const toggle = (name: string, description: string): Flag.Flag<boolean> =>
  Flag.Boolean(name).pipe(Flag.withDescription(description), Flag.withDefault(false))

export const keyType: Flag.Flag<string> = textOr(
  "type",
  "ed25519|rsa",
  "Type of the keys; rsa has 3072 bits",
  "ed25519"
)

export const dryRun: Flag.Flag<boolean> = toggle("dry-run", "Only list the keys, and change nothing")

export const watch: Flag.Flag<boolean> = toggle("watch", "Go on, and print each key that is added, updated or removed")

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
