/** Reads the console from `dist/console` of the package `dkv`, or of a clone. */
import { ConsoleRoute } from "@dkv/server/internal"
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { Effect, FileSystem, Layer } from "effect"
import * as Path from "node:path"
import { fileURLToPath } from "node:url"
import { promisify } from "node:util"
import * as Zlib from "node:zlib"

/** This file has another depth in the sources, in the package, and in the bundle of `dkv`. */
const findPackage = Effect.gen(function*() {
  const files = yield* FileSystem.FileSystem
  for (let path = fileURLToPath(import.meta.url); path !== Path.dirname(path);) {
    path = Path.dirname(path)
    const manifest = Path.join(path, "package.json")
    if ((yield* files.exists(manifest)) && /"name":\s*"dkv"/.test(yield* files.readFileString(manifest))) return path
  }
  return yield* Effect.fail({ message: "this program does not run from the package dkv" })
})

const load: ConsoleRoute.Load = Effect.gen(function*() {
  const files = yield* FileSystem.FileSystem
  const directory = Path.join(yield* findPackage, "dist", "console")
  const all = new Map<string, ConsoleRoute.File>()
  for (const name of yield* files.readDirectory(directory, { recursive: true })) {
    if (Path.extname(name) === "") continue
    const plain = yield* files.readFile(Path.join(directory, name))
    all.set(name.replaceAll(Path.sep, "/"), { plain, gzip: yield* Effect.promise(() => promisify(Zlib.gzip)(plain)) })
  }
  return all
}).pipe(
  Effect.mapError(({ message }) =>
    `this member cannot read the files of the console (${message}). In a clone, npm install makes them`
  ),
  Effect.provide(NodeFileSystem.layer)
)

export const layer: Layer.Layer<never> = Layer.succeed(ConsoleRoute.Files, load)
