/** Writes one line per event to the error output: time, level, message, and annotations. */
import { LogOutput } from "@dkv/cli"
import { Cause, Effect, Layer, Logger, LogLevel, References } from "effect"
import * as LogFormat from "./LogFormat.ts"
import { textOf } from "./LogLine.ts"
import type { LogLevelName } from "./Settings.ts"

/** The line for an event, in the format of this process. */
export const format = ({ cause, date, fiber, logLevel, message }: Logger.Options<unknown>): string =>
  LogFormat.lineOf({
    date,
    level: logLevel,
    message: (Array.isArray(message) ? message : [message]).map(textOf).join(" "),
    cause: cause.reasons.length > 0 ? Cause.pretty(cause) : undefined,
    fields: fiber.getRef(References.CurrentLogAnnotations)
  })

const missedNotice = (missed: number): string =>
  LogFormat.lineOf({
    date: new Date(),
    level: "Warn",
    message:
      `${missed} log lines before this one could not be written: the disk was full, or the reader of the log was too slow`
  })

const levels: Record<LogLevelName, LogLevel.LogLevel> = {
  trace: "Trace",
  debug: "Debug",
  info: "Info",
  warn: "Warn",
  error: "Error",
  none: "None"
}

/** The lowest level that each log of this process writes. `setLevel` changes it while the program runs. */
const thresholds = new Set<{ level: LogLevel.LogLevel }>()

export const layer = (level: LogLevelName): Layer.Layer<never> =>
  Layer.mergeAll(
    Logger.layer([Effect.gen(function*() {
      const output = LogOutput.ofProcess(missedNotice)
      const threshold = yield* Effect.acquireRelease(
        Effect.sync(() => {
          const threshold = { level: levels[level] }
          thresholds.add(threshold)
          return threshold
        }),
        (threshold) => Effect.sync(() => thresholds.delete(threshold))
      )
      return Logger.make((options) => {
        if (LogLevel.isGreaterThanOrEqualTo(options.logLevel, threshold.level)) output.write(format(options))
      })
    })]),
    Layer.succeed(References.MinimumLogLevel, "All")
  )

/** Changes the level of all logs of this process. */
export const setLevel = (level: LogLevelName): Effect.Effect<void> =>
  Effect.sync(() => {
    for (const threshold of thresholds) threshold.level = levels[level]
  })

/** Provides the log to an effect. */
export const provide = (level: LogLevelName) => Effect.provide(layer(level))
