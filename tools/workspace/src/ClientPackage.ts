/**
 * The package `dkv` with only the client, actors, `dkvctl` and the docs. It depends on no native code. It has the name of the
 * whole package, so a program has the same imports with both.
 */
import { copyFileSync, cpSync, globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import * as Distribution from "./Distribution.ts"
import * as Package from "./Package.ts"
import type { Project } from "./Project.ts"

const dkvctl: ReadonlyArray<string> = ["dist/bin/{dkvctl,start}.cjs", "dist/bin/programs/dkvctl*.cjs"]

/** The runtime is `dkv/actors` without what needs a member. */
const ofActors = {
  "./actors": "index",
  "./actors/browser": "browser",
  "./actors/persistence": "persistence",
  "./actors/promise": "light"
}

const ofRuntime = (module: string): object => ({
  types: `./dist/runtime/${module}.d.ts`,
  default: `./dist/runtime/${module}.js`
})

export const libraries = (projects: ReadonlyArray<Project>): ReadonlyArray<Project> =>
  Distribution.libraries(projects, "@dkv/runtime")

/** Packs the compiled libraries and the bundled `dkvctl` into a tarball in `destination`, and returns its path. */
export const pack = async (
  workspace: string,
  members: ReadonlyArray<Project>,
  destination: string
): Promise<string> => {
  const { bin, engines, files, license, name, sideEffects, type, version } = JSON.parse(
    readFileSync(join(workspace, "package.json"), "utf8")
  )
  const wanted = Distribution.wantedManifest(members)
  const manifest = {
    name,
    version,
    private: true,
    description: "The client of dkv, a distributed key-value store, and the command dkvctl",
    license,
    sideEffects,
    type,
    bin: { dkvctl: bin.dkvctl },
    ...wanted,
    exports: {
      ...Object.fromEntries(Object.entries(ofActors).map(([entry, name]) => [entry, ofRuntime(name)])),
      ...wanted.exports
    },
    engines
  }
  const docs = (files as ReadonlyArray<string>).filter((pattern) => !/^!?dist\b/.test(pattern))
  const stage = mkdtempSync(join(tmpdir(), "dkv-client-"))
  try {
    const entries = {
      ...Distribution.entriesOf(members),
      ...Object.fromEntries(Object.values(ofActors).map((name) => [`runtime/${name}`, `libs/runtime/src/${name}.ts`]))
    }
    await Distribution.assembleLibraries(workspace, members, entries, join(stage, "dist"))
    for (const path of globSync(["README.md", "LICENSE", ...docs, ...dkvctl], { cwd: workspace })) {
      cpSync(join(workspace, path), join(stage, path))
    }
    writeFileSync(join(stage, "package.json"), `${JSON.stringify(manifest, undefined, 2)}\n`)
    // npm gives the file the name of the whole package, which may be in `destination` too.
    const file = join(destination, `${name}-client-${version}.tgz`)
    copyFileSync(Package.tarball(stage, stage), file)
    return file
  } finally {
    rmSync(stage, { recursive: true })
  }
}
