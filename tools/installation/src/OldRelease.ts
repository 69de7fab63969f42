/**
 * The programs of earlier releases, for members and clients of today to work with. They come from the history of this
 * clone, with the version of `effect` that they were made with.
 */
import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs"
import { basename, join } from "node:path"
import type * as Members from "./Members.ts"
import * as Shell from "./Shell.ts"

export interface Release {
  readonly commit: string
  /** The highest cluster level that it knows. */
  readonly level: number
}

export const first: Release = { commit: "5e49b9eaba8ac0eb97e093303a3e9b12171fa35a", level: 1 }

/** It has leases, users, watches and backups. */
export const second: Release = { commit: "614d6dd162788a4e05892cf7dd04831d76d5ac73", level: 2 }

export interface Programs {
  readonly dkv: Members.Command
  readonly dkvctl: Members.Command
}

/** False when the history does not reach back to it, as in a shallow clone that cannot fetch it either. */
export const isAvailable = async ({ commit }: Release, clone: string, env: Shell.Environment): Promise<boolean> => {
  const options = { cwd: clone, env }
  const has = () => Shell.run("git", ["cat-file", "-e", `${commit}^{commit}`], options).then(() => true, () => false)
  if (await has()) return true
  await Shell.run("git", ["fetch", "--quiet", "--depth=1", "origin", commit], options).catch(() => "")
  return has()
}

/** Installs the release in `folder`. */
export const install = async (
  { commit }: Release,
  clone: string,
  folder: string,
  env: Shell.Environment
): Promise<Programs> => {
  const archive = join(folder, "sources.tar")
  await Shell.run("git", ["archive", `--output=${archive}`, commit, "apps", "libs"], { cwd: clone, env })
  await Shell.run("tar", ["-xf", archive], { cwd: folder, env })
  const libraries = readdirSync(join(folder, "libs")).filter((name) => name !== "testkit")
  const manifests = ["apps/ctl", "apps/node", ...libraries.map((name) => `libs/${name}`)]
  const dependencies = Object.fromEntries(
    manifests
      .flatMap((path) =>
        Object.entries(JSON.parse(readFileSync(join(folder, path, "package.json"), "utf8")).dependencies ?? {})
      )
      .filter(([name]) => !name.startsWith("@dkv/"))
  )
  writeFileSync(join(folder, "package.json"), JSON.stringify({ private: true, dependencies }))
  await Shell.run("npm", ["install", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error"], {
    cwd: folder,
    env
  })
  mkdirSync(join(folder, "node_modules", "@dkv"))
  for (const path of manifests) symlinkSync(join(folder, path), join(folder, "node_modules", "@dkv", basename(path)))
  const program = (app: string): Members.Command => [process.execPath, join(folder, "apps", app, "src", "main.ts")]
  return { dkv: program("node"), dkvctl: program("ctl") }
}
