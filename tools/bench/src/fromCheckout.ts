/** A preload that gives a program of the benchmark the packages of another checkout. The query of its URL names that. */
import { existsSync } from "node:fs"
import { registerHooks } from "node:module"
import { pathToFileURL } from "node:url"

const checkout = new URL(import.meta.url).searchParams.get("checkout")
const parentURL = pathToFileURL(`${checkout}/package.json`).href
const folder = new URL(".", import.meta.url).href

/** Up to 0.3.0, the library has the name `actors`. */
const hosting = existsSync(`${checkout}/libs/actors/package.json`) ? "@dkv/actors" : "@dkv/hosting"

registerHooks({
  resolve: (name, context, next) =>
    context.parentURL?.startsWith(folder) === true && !name.startsWith(".")
      ? next(name.replace("@dkv/hosting", hosting), { ...context, parentURL })
      : next(name, context)
})
