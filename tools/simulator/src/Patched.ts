/** The sources with one patch. Node gets the patched files when it loads them, so nothing is copied. */
import { Effect, FileSystem, Schema } from "effect"
import { fileURLToPath, pathToFileURL } from "node:url"
import { editsOf } from "./Planted.ts"
import type { Edit, Patch } from "./Planted.ts"

export const root = fileURLToPath(new URL("../../../", import.meta.url))

/** The patch no longer fits the sources. Update it. */
export class PatchError extends Schema.TaggedError<PatchError>()("PatchError", { message: Schema.String }) {}

/** Returns the patched text. */
export const patched = (
  text: string,
  name: string,
  { file, find, replace }: Edit
): Effect.Effect<string, PatchError> => {
  const times = text.split(find).length - 1
  return times === 1
    ? Effect.succeed(text.replace(find, () => replace))
    : Effect.fail(
      new PatchError({ message: `"${name}": the text to replace occurs ${times} times in ${file}, not once` })
    )
}

/** Returns the new text of each file that the patch changes, by its path in the workspace. */
export const sources = Effect.fnUntraced(function*(patch: Patch) {
  const files = yield* FileSystem.FileSystem
  const texts = new Map<string, string>()
  for (const edit of editsOf(patch)) {
    const text = texts.get(edit.file) ?? (yield* files.readFileString(root + edit.file))
    texts.set(edit.file, yield* patched(text, patch.name, edit))
  }
  return texts
})

/** Returns a file that runs a program of the simulator with the patch. The scope removes it. */
export const program = Effect.fnUntraced(
  function*(patch: Patch, entry: "worker.ts" | "main.ts" | "programs/main.ts" = "worker.ts") {
    const files = yield* FileSystem.FileSystem
    const byUrl = Array.from(yield* sources(patch), ([path, text]) => [pathToFileURL(root + path).href, text])
    const file = yield* files.makeTempFileScoped({ prefix: "dkv-planted-", suffix: ".mjs" })
    yield* files.writeFileString(
      file,
      `const patched = new Map(${JSON.stringify(byUrl)})
    process.getBuiltinModule("node:module").registerHooks({
      load: (url, context, next) => ({ ...next(url, context), ...patched.has(url) && { source: patched.get(url) } })
    })
    await import(${JSON.stringify(new URL(entry, import.meta.url))})`
    )
    return file
  }
)
