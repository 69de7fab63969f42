/** Prints a value of a program, for a message. */
import { inspect } from "node:util"

export const shown = (value: unknown): string =>
  typeof value === "string"
    ? JSON.stringify(value.slice(0, 200))
    : inspect(value, { breakLength: Infinity, compact: true, depth: 1 }).slice(0, 200)
