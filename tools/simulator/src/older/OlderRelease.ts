/**
 * The real code of the last release, for simulated runners. Its libraries come from the history of this clone. They share
 * `effect` and the simulated world with today's, and nothing else.
 */
import { withRuntime } from "@dkv/hosting/internal/stage"
import type { Simulation } from "@dkv/hosting/simulation"
import { execFileSync, spawnSync } from "node:child_process"
import * as Fs from "node:fs"
import { registerHooks } from "node:module"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import { root } from "../Patched.ts"
import type * as OlderRuntime from "./OlderRuntime.ts"

export const name = "7cf7d7e4"

const commit = "7cf7d7e47a88eab58993b846d20e7b63d2463771"
const folder = join(root, ".nx", "releases", name)

/** Node loads a module once more for each query in its URL. */
const query = `?${name}`

type Actors = Simulation.Scenario["actors"]

export interface Loaded<Module> {
  readonly module: Module
  /** A runner that starts with the result is one of the older release. `actors` must come from `module`. */
  readonly release: (actors: Actors, options: Simulation.Options["runner"]) => Actors
}

let isPrepared = false

/** Loads a module of the simulator a second time. In that copy and in the files that it imports, `@dkv/*` is the older release. */
export const load = async <Module>(url: string): Promise<Loaded<Module>> => {
  if (!isPrepared) prepare()
  const runtime: typeof OlderRuntime = await import(import.meta.resolve("./OlderRuntime.ts") + query)
  return { module: await import(url + query), release: (actors, options) => withRuntime(actors, runtime.make(options)) }
}

const prepare = (): void => {
  if (!Fs.existsSync(folder)) checkOut()
  const inFolder = pathToFileURL(join(folder, "libs")).href
  registerHooks({
    resolve: (specifier, context, next) => {
      if (!context.parentURL?.endsWith(query)) return next(specifier, context)
      if (specifier.startsWith("@dkv/")) return next(specifier, { ...context, parentURL: inFolder })
      return next(specifier.startsWith(".") ? specifier + query : specifier, context)
    }
  })
  isPrepared = true
}

/** Several workers may do this at once. So the folder gets its name only when it is whole. */
const checkOut = (): void => {
  fetchCommit()
  Fs.mkdirSync(join(folder, ".."), { recursive: true })
  const draft = Fs.mkdtempSync(`${folder}-`)
  const archive = git("archive", commit, "libs", ":!*/test/*")
  execFileSync("tar", ["-x"], { cwd: draft, input: archive })
  Fs.mkdirSync(join(draft, "node_modules", "@dkv"), { recursive: true })
  for (const library of Fs.readdirSync(join(draft, "libs"))) {
    Fs.symlinkSync(join(folder, "libs", library), join(draft, "node_modules", "@dkv", library), "junction")
  }
  try {
    Fs.renameSync(draft, folder)
  } catch (error) {
    Fs.rmSync(draft, { recursive: true })
    if (!Fs.existsSync(folder)) throw error
  }
}

/** A shallow clone lacks it. */
const fetchCommit = (): void => {
  const succeeds = (...args: ReadonlyArray<string>): boolean => spawnSync("git", args, { cwd: root }).status === 0
  if (succeeds("cat-file", "-e", commit) || succeeds("fetch", "--quiet", "--depth=1", "origin", commit)) return
  throw new Error(`this seed needs the release ${name}, which is not in this clone: run \`git fetch --unshallow\``)
}

const git = (...args: ReadonlyArray<string>): Buffer => execFileSync("git", args, { cwd: root, maxBuffer: Infinity })
