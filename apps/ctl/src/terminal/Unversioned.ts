/** Keeps single files with keys or data out of git. Their directory is the user's, so its `.gitignore` changes only where needed. */
import { GitIgnore } from "@dkv/base"
import { Effect, type FileSystem, type PlatformError } from "effect"
import { execFile } from "node:child_process"
import { basename, dirname } from "node:path"
import * as Limits from "../Limits.ts"

type Kept = Effect.Effect<void, PlatformError.PlatformError, FileSystem.FileSystem>

/** Also outside a repository, because a new project often has its keys before `git init`. */
export const key = (path: string): Kept =>
  Effect.flatMap(stateOf(path), (state) => state === "ignored" ? Effect.void : ignore(path, patternOf(path)))

/** One pattern serves for all backups with a date in their names. */
export const backup = (path: string): Kept =>
  Effect.flatMap(
    stateOf(path),
    (state) => state === "taken" ? ignore(path, path.endsWith(".dkv") ? "*.dkv" : patternOf(path)) : Effect.void
  )

const ignore = (path: string, pattern: string): Kept => GitIgnore.add(dirname(path), [pattern])

const patternOf = (path: string): string => `/${basename(path).replaceAll(/[\\*?[ ]/g, "\\$&")}`

/** The state is unknown outside a repository, and without git. */
const stateOf = (path: string): Effect.Effect<"ignored" | "taken" | "unknown"> =>
  Effect.callback((resume, signal) => {
    execFile(
      "git",
      ["-C", dirname(path), "check-ignore", "--quiet", "--no-index", `./${basename(path)}`],
      { signal, timeout: Limits.gitMillis },
      (error) => resume(Effect.succeed(error === null ? "ignored" : error.code === 1 ? "taken" : "unknown"))
    )
  })
