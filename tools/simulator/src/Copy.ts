/** Copies of the sources, in which the compiler checks patches. */
import { Effect, FileSystem, Path } from "effect"
import { root, sources } from "./Patched.ts"
import type { Patch } from "./Planted.ts"

/** Creates a directory for copies, with links to the installed packages of this workspace. The scope removes it. */
export const withModules = Effect.fnUntraced(function*() {
  const files = yield* FileSystem.FileSystem
  const path = yield* Path.Path
  const directory = yield* files.makeTempDirectoryScoped({ prefix: "dkv-planted-" })
  const modules = path.join(directory, "node_modules")
  yield* files.makeDirectory(modules)
  for (const module of yield* files.readDirectory(path.join(root, "node_modules"))) {
    if (module !== "@dkv") yield* files.symlink(path.join(root, "node_modules", module), path.join(modules, module))
  }
  return directory
})

/** Copies the sources of all projects into a directory, and links the copies to each other. */
export const copyTo = Effect.fnUntraced(function*(copy: string) {
  const files = yield* FileSystem.FileSystem
  const path = yield* Path.Path
  for (const group of ["libs", "tools"]) {
    for (const project of yield* files.readDirectory(path.join(root, group))) {
      const from = path.join(root, group, project)
      const to = path.join(copy, group, project)
      if (!(yield* files.exists(path.join(from, "src")))) continue
      yield* files.makeDirectory(to, { recursive: true })
      yield* files.copy(path.join(from, "src"), path.join(to, "src"))
      // The compiler takes packages with the same name and version for one.
      const manifest = yield* files.readFileString(path.join(from, "package.json"))
      yield* files.writeFileString(path.join(to, "package.json"), manifest.replace(/"version": .*/, ""))
    }
  }
  const modules = path.join(copy, "node_modules", "@dkv")
  yield* files.makeDirectory(modules, { recursive: true })
  for (const module of yield* files.readDirectory(path.join(root, "node_modules", "@dkv"))) {
    const target = yield* files.realPath(path.join(root, "node_modules", "@dkv", module))
    yield* files.symlink(path.join(copy, path.relative(root, target)), path.join(modules, module))
  }
})

/** Plants a bug in a copy. */
export const plant = Effect.fnUntraced(function*(copy: string, bug: Patch) {
  const files = yield* FileSystem.FileSystem
  const path = yield* Path.Path
  for (const [file, text] of yield* sources(bug)) yield* files.writeFileString(path.join(copy, file), text)
})
