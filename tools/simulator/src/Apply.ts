/**
 * Plants every bug in a copy of the sources, as a part of `npm run check`. Each patch must fit exactly, and the patched
 * sources must be valid TypeScript. Otherwise a run would show another failure than the bug.
 *
 * Patches of different files go into the same copy, and patches of the same file into different copies. One run of the
 * compiler checks all copies.
 */
import { Console, Effect, FileSystem, Path, Schema, Stream } from "effect"
import { ChildProcess, ChildProcessSpawner } from "effect/process"
import * as Copy from "./Copy.ts"
import { root } from "./Patched.ts"
import { editsOf } from "./Planted.ts"
import type { Patch } from "./Planted.ts"

/** Patched sources are not valid TypeScript. The message names their bugs and has the errors of the compiler. */
export class UnsoundError extends Schema.TaggedError<UnsoundError>()("UnsoundError", { message: Schema.String }) {}

/** Spreads the patches over as few copies as possible, so that no file is patched twice in a copy. */
export const layers = (patches: ReadonlyArray<Patch>): ReadonlyArray<ReadonlyArray<Patch>> => {
  const found: Array<{ readonly patches: Array<Patch>; readonly files: Set<string> }> = []
  for (const patch of patches) {
    const files = editsOf(patch).map(({ file }) => file)
    let layer = found.find((others) => files.every((file) => !others.files.has(file)))
    if (layer === undefined) found.push(layer = { patches: [], files: new Set() })
    layer.patches.push(patch)
    for (const file of files) layer.files.add(file)
  }
  return found.map(({ patches }) => patches)
}

/** The options for tests. A patch may leave code unused. */
const options = {
  composite: false,
  declaration: false,
  declarationMap: false,
  sourceMap: false,
  noEmit: true,
  allowImportingTsExtensions: true,
  rewriteRelativeImportExtensions: false,
  noUnusedLocals: false,
  incremental: false,
  tsBuildInfoFile: null,
  rootDir: ".",
  plugins: []
}

/** Plants all bugs and checks the types. */
export const apply = Effect.fnUntraced(function*(patches: ReadonlyArray<Patch>) {
  const files = yield* FileSystem.FileSystem
  const path = yield* Path.Path
  const spawner = yield* ChildProcessSpawner.ChildProcessSpawner
  const directory = yield* Copy.withModules()
  const planted = yield* Effect.forEach(
    layers(patches),
    Effect.fnUntraced(function*(layer, number) {
      yield* Copy.copyTo(path.join(directory, String(number)))
      return yield* Effect.forEach(layer, (patch) =>
        Effect.as(
          Copy.plant(path.join(directory, String(number)), patch),
          editsOf(patch).map(({ file }) => ({ name: patch.name, file: `${number}/${file}` }))
        ))
    })
  )
  const bugs = planted.flat(2)
  const project = { compilerOptions: { ...(yield* compilerOptions), ...options }, files: bugs.map(({ file }) => file) }
  yield* files.writeFileString(path.join(directory, "tsconfig.json"), JSON.stringify(project))
  const compiler = path.join(root, "tools/workspace/tsc.mjs")
  const handle = yield* spawner.spawn(
    ChildProcess.make(process.execPath, [compiler, "--pretty", "false", "-p", "."], {
      cwd: directory,
      extendEnv: true,
      stderr: "inherit"
    })
  )
  const said = yield* handle.stdout.pipe(Stream.decodeText(), Stream.mkString)
  if ((yield* handle.exitCode) !== 0) {
    const names = bugs.filter(({ file }) => said.includes(`${file}(`)).map(({ name }) => `"${name}"`)
    return yield* new UnsoundError({ message: `correct the patches of ${names.join(", ")}:\n${said}` })
  }
  yield* Console.log(`${patches.length} planted bugs fit the sources`)
}, Effect.scoped)

const Configured = Schema.fromJsonString(
  Schema.Struct({ compilerOptions: Schema.Record(Schema.String, Schema.Unknown) })
)

const compilerOptions = Effect.gen(function*() {
  const files = yield* FileSystem.FileSystem
  const text = yield* files.readFileString(`${root}tsconfig.base.json`)
  return (yield* Schema.decodeEffect(Configured)(text)).compilerOptions
})
