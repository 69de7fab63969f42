/** Sends the log of an application to the logger of its program. */
import * as Printable from "@dkv/base/Printable"
import { Cause, Console, Context, Logger, type LogLevel, Predicate, Record, References, Result } from "effect"
import { format, inspect } from "node:util"
import { ActorsError } from "@dkv/shards/base/errors/ActorsError"

const methods = ["debug", "info", "warn", "error"] as const

/** One with `fatal`, such as pino, gets the fields and then the message. Any other, such as winston, gets the message first. */
export type ProgramLogger = Readonly<Record<(typeof methods)[number], (...line: Array<never>) => unknown>>

const methodOf: Partial<Record<LogLevel.LogLevel, keyof ProgramLogger>> = {
  Info: "info",
  Warn: "warn",
  Error: "error",
  Fatal: "error"
}

/**
 * The text of an entry, in which nothing can control a terminal, or look like a further entry. The frames of a stack keep their lines.
 * Any other line after the first gets a mark.
 */
const entryOf = (text: string): string =>
  Printable.escape(text.replaceAll("\r\n", "\n"), "\n").replaceAll(/\n(?! +at )/g, "\n  | ")

/** Effect's default logger, which writes to the `Console` of its fiber. The program's own output to that stays as it is. */
const defaultLogger: Logger.Logger<unknown, void> = Logger.make((options) => {
  const { fiber } = options
  const console = fiber.getRef(Console.Console)
  const escaping = {
    log: (...parts: ReadonlyArray<unknown>) => console.log(entryOf(format(...parts))),
    error: (...parts: ReadonlyArray<unknown>) => console.error(entryOf(format(...parts)))
  }
  const getRef = (reference: Context.Reference<unknown>): unknown =>
    reference.key === Console.Console.key ? escaping : fiber.getRef(reference)
  Logger.defaultLogger.log({ ...options, fiber: Object.create(fiber, { getRef: { value: getRef } }) })
})

/** Throws if it is no logger. */
export const services = (logger: ProgramLogger | undefined): Context.Context<never> => {
  if (logger === undefined) return Context.make(Logger.CurrentLoggers, new Set([defaultLogger, Logger.tracerLogger]))
  const missing = methods.find((name) => typeof logger?.[name] !== "function")
  if (missing !== undefined) {
    throw new ActorsError({ message: `the logger has no method ${missing}: give one such as pino() or console` })
  }
  // Winston has `fatal` if the program has given it such a level.
  const takesFieldsFirst = "fatal" in logger && !("transports" in logger)
  const forward = Logger.make((options) => {
    const { cause, fiber, logLevel, message } = options
    const parts: Array<unknown> = [message].flat()
    const span = fiber.cache.span
    const err = cause.reasons.length > 0 ? Cause.squash(cause) : parts.find(Predicate.isError)
    const fields = Object.assign(
      { ...fiber.getRef(References.CurrentLogAnnotations) },
      ...parts.filter(isFields),
      err !== undefined && { err },
      span !== undefined && { trace_id: span.traceId, span_id: span.spanId }
    )
    const text = parts.filter((part) => !isFields(part)).map((part) =>
      Predicate.isError(part) ? part.message : format(part)
    ).join(" ")
    const write = (fields: object): void => {
      const line = logger === console
        ? [entryOf(format("%s", text, fields))]
        : takesFieldsFirst
        ? [fields, entryOf(text)]
        : textFirst(text, fields)
      Reflect.apply(logger[methodOf[logLevel] ?? "debug"], logger, line)
    }
    // A logger may throw, as `JSON.stringify` does at a circular error. That must not hide the line, or end the fiber that logs.
    if (Result.isSuccess(Result.try(() => write(fields)))) return
    const again = Result.try(() => write(Record.map(fields, printed)))
    if (Result.isSuccess(again)) return
    const note = `the logger has thrown at the next line: ${String(printed(again.failure))}`
    for (const one of [{ ...options, message: [note], cause: Cause.empty }, options]) defaultLogger.log(one)
  })
  const isVerbose = "level" in logger && ["debug", "trace", "silly"].includes(String(logger.level))
  return Context.add(
    Context.make(Logger.CurrentLoggers, new Set([forward])),
    References.MinimumLogLevel,
    isVerbose ? "Debug" : "Info"
  )
}

/**
 * Winston writes an error within a field as `{}`, so it also gets the text of that error. And it drops all fields after a string with a
 * placeholder such as `%d`, which an id may have.
 */
const textFirst = (text: string, fields: { readonly err?: unknown }): ReadonlyArray<unknown> => {
  if (!Predicate.isError(fields.err)) return [entryOf(text), fields]
  const stack = inspect(fields.err)
  return [entryOf(/%[scdjifoO%]/.test(text) ? `${text}: ${stack}` : text), { ...fields, stack: entryOf(stack) }]
}

/** An error loses its fields, which may have secrets. */
const printed = (value: unknown): unknown =>
  Predicate.isError(value)
    ? value.stack ?? String(value)
    : Predicate.isObjectKeyword(value) || typeof value === "bigint"
    ? inspect(value)
    : value

const isFields = (part: unknown): boolean =>
  Predicate.isObject(part) && Object.getPrototypeOf(part) === Object.prototype
