/**
 * The format of the error output. There is one for the whole process. It is chosen before the command line is parsed,
 * because an error in the command line must have that format too. The settings refuse an unknown format later.
 */
import { MemberSettings } from "@dkv/member"
import { Console, Effect } from "effect"
import * as LogLine from "./LogLine.ts"

const { flag, variable } = MemberSettings.settings.logFormat

let isJson = false

/** Takes the format from the flag in `args`, or else from its variable. */
export const choose = (args: ReadonlyArray<string>, valueOf: (variable: string) => string | undefined): void => {
  // `dkv gossip` also takes long flags with one dash.
  const at = args.findLastIndex((arg) => new RegExp(`^--?${flag}(=|$)`).test(arg))
  const text = at < 0 ? valueOf(variable) : args[at]!.split("=")[1] ?? args[at + 1]
  isJson = text?.trim().toLowerCase() === "json"
}

/** The line for an event of the log. */
export const lineOf = (event: LogLine.Event): string => isJson ? LogLine.json(event) : LogLine.text(event)

/** The line for a message of the program itself, such as its last error. As text, it has no time and no level. */
export const messageLine = (level: "Warn" | "Error", message: string): string =>
  isJson ? LogLine.json({ date: new Date(), level, message }) : LogLine.oneLine(message.trim())

/** Gives the format to all that an effect writes to the error output of its `Console`. */
export const provideConsole = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Console.consoleWith((console) => {
    const writer = (level: "Warn" | "Error") => (...parts: ReadonlyArray<unknown>): void =>
      console.error(messageLine(level, parts.map(LogLine.textOf).join(" ")))
    const formatted: Console.Console = Object.assign(Object.create(console), {
      warn: writer("Warn"),
      error: writer("Error")
    })
    return Effect.provideService(effect, Console.Console, formatted)
  })
