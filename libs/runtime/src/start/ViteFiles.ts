/**
 * The development server of Vite hands out the files of a project to anyone who reaches it. This asks Vite whether that includes
 * the data directory. Source: Vite 8, "Server Options", `server.fs.allow` and `server.fs.deny`.
 *
 * Vite runs the configuration of the project, and sets `NODE_ENV`. So it is asked in a process of its own.
 */
// @effect-diagnostics asyncFunction:off processEnv:off
import { Result } from "effect"
import { execFile } from "node:child_process"
import { readdirSync, readFileSync } from "node:fs"
import { createRequire } from "node:module"
import { dirname, join } from "node:path"
import { pathToFileURL } from "node:url"
import { promisify } from "node:util"
import { ActorsError } from "@dkv/shards/base/errors/ActorsError"

export interface Vite {
  /** The URL of the folder of its package. */
  readonly url: string
  /** The folder in which it runs. */
  readonly root: string
}

/** The Vite that the project names. It may run beside the program, or as its middleware. Production runs no such server. */
export const ofProject = (): Vite | undefined => {
  if (process.env.NODE_ENV === "production" || process.env.VITEST !== undefined) return undefined
  const root = upFrom(process.cwd()).find((folder) => isRoot(folder) && upFrom(folder).some(listsVite))
  if (root === undefined) return undefined
  const manifest = Result.try(() => createRequire(join(root, "package.json")).resolve("vite/package.json"))
  return Result.isSuccess(manifest) ? { url: new URL(".", pathToFileURL(manifest.success)).href, root } : undefined
}

export const refuseIfServed = async ({ root, url }: Vite, dataDirectory: string): Promise<void> => {
  const args = ["--input-type=module", "--eval", script, mark, url, join(dataDirectory, "log", "segment")]
  const why = await promisify(execFile)(process.execPath, args, { cwd: root, timeout: loadMillisMax }).then(
    () => undefined,
    ({ code, stderr }) => code === servedCode ? "" : ` (its configuration cannot be loaded: ${stderr.trim()})`
  )
  if (why === undefined) return
  throw new ActorsError({
    message:
      `Vite would hand out the files in ${dataDirectory} without asking authorize${why}: move the data directory out ` +
      "of the project, or add it to server.fs.deny in the file of Vite's configuration. See docs/guides/applications/servers.md"
  })
}

/** Whether this is the process that asks Vite. The configuration may import the program. */
export const isCheck = (): boolean => process.argv[1] === mark

const mark = "dkv-asks-vite"
const servedCode = 42
const loadMillisMax = 60_000

/** Vite's defaults stand in for a configuration that cannot be loaded. */
const script = `const [url, path] = process.argv.slice(2)
const vite = await import(url + "dist/node/index.js")
const load = (configFile) => vite.resolveConfig({ configFile, logLevel: "silent" }, "serve")
let code = ${servedCode}
const config = await load().catch((error) => (console.error(error.message), code = 1, load(false)))
process.exit(vite.isFileLoadingAllowed(config, path) ? code : 0)`

const upFrom = (folder: string): Array<string> =>
  folder === dirname(folder) ? [folder] : [folder, ...upFrom(dirname(folder))]

/** A folder for production may still list Vite, but has neither of these files. */
const isRoot = (folder: string): boolean =>
  Result.getOrElse(Result.try(() => readdirSync(folder)), () => [])
    .some((name) => name === "index.html" || name.startsWith("vite.config."))

const listsVite = (folder: string): boolean => {
  const manifest = Result.try(() => JSON.parse(readFileSync(join(folder, "package.json"), "utf8")))
  return Result.isSuccess(manifest) &&
    "vite" in { ...manifest.success.dependencies, ...manifest.success.devDependencies }
}
