/**
 * A library as npm users get it: the compiled files instead of the sources. In the workspace a package's `exports` name
 * its TypeScript sources; npm, unlike pnpm, has no way to replace them when packing, so the package is put together in
 * a folder of its own.
 */
import { spawnSync } from "node:child_process"
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import type { Manifest } from "./Project.ts"

export interface Entry {
  readonly types: string
  readonly default: string
}

/** Converts the exports: `./src/rocksdb.ts` becomes `./dist/rocksdb.js` and its declarations. */
export const publishedExports = (
  exports: Readonly<Record<string, string | null>>
): Readonly<Record<string, Entry | null>> =>
  Object.fromEntries(
    Object.entries(exports).map(([name, path]) => {
      if (path === null) return [name, null]
      const match = /^\.\/src\/(.+)\.ts$/.exec(path)
      if (match === null) throw new Error(`the export ${name} must be a file ./src/….ts, not ${path}`)
      return [name, { types: `./dist/${match[1]}.d.ts`, default: `./dist/${match[1]}.js` }]
    })
  )

/** Packages whose types and services are part of the API. A program and its dkv must use the same copy of them. */
const peers: ReadonlyArray<string> = ["effect", "@effect/platform-node"]

/** The versions of these that users may have. The unstable modules of Effect change between its minor versions. */
const peerRange = "~4.2.1"

/** Divides the packages that libraries use into the two fields of a published manifest. */
export const publishedDependencies = (
  used: Readonly<Record<string, string>>
): Required<Pick<Manifest, "dependencies" | "peerDependencies">> => ({
  dependencies: Object.fromEntries(Object.entries(used).filter(([name]) => !peers.includes(name))),
  peerDependencies: Object.fromEntries(
    Object.keys(used).filter((name) => peers.includes(name)).map((name) => [name, peerRange])
  )
})

export const publishedManifest = (manifest: Manifest, engines: unknown): unknown => {
  const { dependencies, devDependencies: _, nx: __, ...rest } = manifest as Manifest & { readonly nx?: unknown }
  return {
    ...rest,
    exports: publishedExports(manifest.exports ?? {}),
    ...publishedDependencies(dependencies ?? {}),
    files: ["dist"],
    engines
  }
}

/**
 * Packs the built library at `project` into a tarball in `destination` and returns its path. `stage` is emptied first
 * and holds the package's content afterwards.
 */
export const pack = (project: string, workspace: string, stage: string, destination: string): string => {
  if (!existsSync(join(project, "dist", "index.js"))) {
    throw new Error(`${project} is not built: run \`npm run build\``)
  }
  rmSync(stage, { recursive: true, force: true })
  mkdirSync(stage, { recursive: true })
  mkdirSync(destination, { recursive: true })
  cpSync(join(project, "dist"), join(stage, "dist"), {
    recursive: true,
    filter: (path) => !path.endsWith(".tsbuildinfo") && !path.startsWith(stage) && !path.endsWith(".tgz")
  })
  const manifestOf = (folder: string) => JSON.parse(readFileSync(join(folder, "package.json"), "utf8"))
  const manifest = publishedManifest(manifestOf(project) as Manifest, manifestOf(workspace).engines)
  writeFileSync(join(stage, "package.json"), `${JSON.stringify(manifest, undefined, 2)}\n`)
  for (const file of ["README.md", "LICENSE"]) {
    const source = [join(project, file), join(workspace, file)].find((path) => existsSync(path))
    if (source !== undefined) cpSync(source, join(stage, file))
  }
  return tarball(stage, destination)
}

/** Packs the folder `stage` into a tarball in `destination` and returns its path. */
export const tarball = (stage: string, destination: string): string => {
  const npm = spawnSync("npm", ["pack", "--json", "--pack-destination", destination], {
    cwd: stage,
    encoding: "utf8",
    shell: process.platform === "win32"
  })
  if (npm.status !== 0) throw new Error(`npm pack failed: ${npm.stderr}`)
  return join(destination, tarballName(npm.stdout))
}

/** The output of npm 10 and 11 is a list. Later versions print an object by package name. */
const tarballName = (json: string): string => {
  const answer = JSON.parse(json) as ReadonlyArray<{ readonly filename: string }>
  return Object.values(answer)[0]!.filename
}
