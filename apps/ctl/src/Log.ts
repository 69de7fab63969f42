/** Warnings of the libraries go to the error output, each once. The output has only the result. */
import { Effect, Logger, LogLevel } from "effect"
import type { Layer } from "effect"
import { Console } from "effect"
import * as Process from "node:process"

export const layer: Layer.Layer<never> = Logger.layer([
  Effect.sync(() => {
    const written = new Set<string>()
    return Logger.make(({ logLevel, message }) => {
      const text = (Array.isArray(message) ? message : [message]).map(String).join(" ")
      if (!LogLevel.isGreaterThanOrEqualTo(logLevel, "Warn") || written.has(text)) return
      written.add(text)
      Process.stderr.write(`dkvctl: ${text}\n`)
    })
  })
])

/** Prints one line on the error output, which never has results. */
export const warn = (message: string): Effect.Effect<void> => Console.error(`dkvctl: ${message}`)
