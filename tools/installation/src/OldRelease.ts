/**
 * The programs of the first release, for members and clients of today to work with. They come from the history of this
 * clone, with the version of `effect` that they were made with.
 */
import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import type * as Members from "./Members.ts"
import * as Shell from "./Shell.ts"

export const commit = "5e49b9eaba8ac0eb97e093303a3e9b12171fa35a"

export interface Programs {
  readonly dkv: Members.Command
  readonly dkvctl: Members.Command
}

/** False when the history does not reach back to it, as in a shallow clone that cannot fetch it either. */
export const isAvailable = async (clone: string, env: Shell.Environment): Promise<boolean> => {
  const options = { cwd: clone, env }
  const has = () => Shell.run("git", ["cat-file", "-e", `${commit}^{commit}`], options).then(() => true, () => false)
  if (await has()) return true
  await Shell.run("git", ["fetch", "--quiet", "--depth=1", "origin", commit], options).catch(() => "")
  return has()
}

/** Installs the release in `folder`. */
export const install = async (clone: string, folder: string, env: Shell.Environment): Promise<Programs> => {
  const archive = join(folder, "sources.tar")
  await Shell.run("git", ["archive", `--output=${archive}`, commit, "apps", "libs"], { cwd: clone, env })
  await Shell.run("tar", ["-xf", archive], { cwd: folder, env })
  const manifests = ["apps/ctl", "apps/node", ...readdirSync(join(folder, "libs")).map((name) => `libs/${name}`)]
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
  for (const name of readdirSync(join(folder, "libs"))) {
    symlinkSync(join(folder, "libs", name), join(folder, "node_modules", "@dkv", name))
  }
  const program = (app: string): Members.Command => [process.execPath, join(folder, "apps", app, "src", "main.ts")]
  return { dkv: program("node"), dkvctl: program("ctl") }
}
