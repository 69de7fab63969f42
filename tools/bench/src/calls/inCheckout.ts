/** Runs `counters.ts` with the packages of the checkout in the first argument. */
import { registerHooks } from "node:module"
import { pathToFileURL } from "node:url"

const parentURL = pathToFileURL(`${process.argv[2]}/package.json`).href
const folder = new URL(".", import.meta.url).href

registerHooks({
  resolve: (specifier, context, next) =>
    next(
      specifier,
      context.parentURL?.startsWith(folder) === true && !specifier.startsWith(".")
        ? { ...context, parentURL }
        : context
    )
})
await import("./counters.ts")
