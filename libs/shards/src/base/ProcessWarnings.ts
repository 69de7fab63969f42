/** Warnings through `process.emitWarning`, because a definition is read before there is a logger. */
import * as Printable from "@dkv/base/Printable"
import * as Limits from "./Limits.ts"

/** The causes that have had their warning. Tests clear it. */
export const warned = new Set<string>()

/** Warns once in a process for each cause. */
export const warn = (cause: string, warning: string): void => {
  if (warned.has(cause) || warned.size >= Limits.mistakesMax) return
  warned.add(cause)
  process.emitWarning(Printable.escape(warning), "DkvWarning")
}
