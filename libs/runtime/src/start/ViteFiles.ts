/**
 * The development server of Vite hands out the files of a project to anyone who reaches it. This asks Vite whether that includes
 * the data directory. Source: Vite 8, "Server Options", `server.fs.allow` and `server.fs.deny`.
 */
// @effect-diagnostics asyncFunction:off processEnv:off
import { createRequire } from "node:module"
import { join, resolve } from "node:path"
import { pathToFileURL } from "node:url"
import { existsSync } from "node:fs"
import { ActorsError } from "@dkv/shards/base/errors/ActorsError"

interface Vite {
  readonly resolveConfig: (inline: object, command: "serve") => Promise<unknown>
  readonly isFileLoadingAllowed: (config: unknown, path: string) => boolean
}

/** The Vite that the project names. It may run beside the program, or as its middleware. Production runs no such server. */
export const ofProject = (): string | undefined => {
  if (process.env.NODE_ENV === "production" || process.env.VITEST !== undefined) return undefined
  if (!existsSync("node_modules/vite") || !existsSync("package.json")) return undefined
  const { dependencies, devDependencies } = createRequire(resolve("package.json"))("./package.json")
  return "vite" in { ...dependencies, ...devDependencies } ? pathToFileURL("node_modules/vite/").href : undefined
}

/** `folder` is the URL of the package. Unlike `import`, `require` leads no bundler into it. */
export const refuseIfServed = async (folder: string, dataDirectory: string): Promise<void> => {
  const vite: Vite = createRequire(folder)("./dist/node/index.js")
  // The default loader writes a temporary module, at which `node --watch` would start again.
  const config = await vite.resolveConfig({ logLevel: "silent", configLoader: "runner" }, "serve")
  if (!vite.isFileLoadingAllowed(config, join(dataDirectory, "log", "segment"))) return
  throw new ActorsError({
    message:
      `Vite would hand out the files in ${dataDirectory} without asking authorize: move the data directory out ` +
      "of the project, or add it to server.fs.deny in the file of Vite's configuration. See docs/guides/applications/servers.md"
  })
}
