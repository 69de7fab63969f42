/**
 * The programs of the last release, for members and clients of today to work with. They come from the history of this
 * clone, with the versions of the packages that they were made with.
 */
import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs"
import { basename, join } from "node:path"
import { build } from "rolldown"
import { Unavailable } from "../Check.ts"
import * as Clone from "../site/Clone.ts"
import type * as Members from "../site/Members.ts"
import * as Project from "../site/Project.ts"
import * as Shell from "../site/Shell.ts"
import type { Site } from "../site/Site.ts"

/** An entry of `tools/workspace/releases.json`. */
export interface Release {
  readonly commit: string
  readonly name: string
  /** The highest cluster level that it knows. */
  readonly level: number
}

/** A rolling upgrade is supported only from this one. */
export const newest: Release = JSON.parse(
  readFileSync(join(Clone.root, "tools", "workspace", "releases.json"), "utf8")
).at(-1)

/** Fails with `Unavailable` if the clone lacks the commit and cannot fetch it. */
export const install = async (
  release: Release,
  site: Site
): Promise<Members.Programs & { readonly folder: string }> => {
  await fetchCommit(release)
  const options = site.folder(`release-${release.name}`)
  const folder = options.cwd
  const archive = join(folder, "sources.tar")
  await git("archive", `--output=${archive}`, release.commit, "apps", "libs")
  await Shell.run("tar", ["-xf", archive], options)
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
  Project.linkPackages(await site.oldest(), options)
  await Project.install(options, "--ignore-scripts")
  mkdirSync(join(folder, "node_modules", "@dkv"))
  for (const path of manifests) symlinkSync(join(folder, path), join(folder, "node_modules", "@dkv", basename(path)))
  return { folder, dkv: await bundle(folder, "node"), dkvctl: await bundle(folder, "ctl") }
}

const git = (...args: ReadonlyArray<string>): Promise<string> => Shell.run("git", args, Shell.inClone)

const fetchCommit = ({ commit }: Release): Promise<unknown> =>
  git("cat-file", "-e", `${commit}^{commit}`)
    .catch(() => git("fetch", "--quiet", "--depth=1", "origin", commit))
    .catch(({ message }: Error) => {
      throw new Unavailable(`this clone lacks the commit; \`git fetch --unshallow\` brings it\n${message}`)
    })

/** An upgrade starts the programs about a hundred times, and a bundle starts several times faster than the sources. */
const bundle = async (folder: string, app: string): Promise<Members.Command> => {
  const dir = join(folder, "bundles", app)
  await build({
    input: join(folder, "apps", app, "src", "main.ts"),
    platform: "node",
    tsconfig: false,
    external: ["@node-rs/crc32", "ffi-rs", "fs-native-extensions", "rocksdb-native", "ssh2"],
    logLevel: "silent",
    output: { dir, entryFileNames: "main.mjs", chunkFileNames: "[name].mjs", comments: false }
  })
  return [process.execPath, join(dir, "main.mjs")]
}
