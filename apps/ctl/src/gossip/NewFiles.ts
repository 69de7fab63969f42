/** Writes files of keys, which must never replace others. */
import { DurableFile } from "@dkv/base"
import { Effect, Exit, FileSystem } from "effect"
import { dirname } from "node:path"
import type { Failure } from "../Failure.ts"
import * as FileErrors from "../terminal/FileErrors.ts"
import * as Unversioned from "../terminal/Unversioned.ts"
import { failed } from "./Output.ts"

export interface NewFile {
  readonly path: string
  readonly text: string
  readonly mode: number
  /** Git must not take it. */
  readonly isSecret?: boolean
}

/** Writes all of them, or none. */
export const create = (files: ReadonlyArray<NewFile>): Effect.Effect<void, Failure, FileSystem.FileSystem> =>
  Effect.scoped(Effect.forEach(files, (file) =>
    Effect.mapError(createOne(file), (error) =>
      failed(
        error.reason._tag === "AlreadyExists"
          ? `${file.path} exists, and keys are never overwritten: nothing was written. Choose another name`
          : `${file.path} cannot be written: ${FileErrors.describe(error)}`
      )), { discard: true }))

const createOne = Effect.fnUntraced(function*({ isSecret, mode, path, text }: NewFile) {
  const files = yield* FileSystem.FileSystem
  yield* DurableFile.makeDirectory(dirname(path))
  const file = yield* Effect.acquireRelease(
    files.open(path, { flag: "wx", mode }),
    (_, exit) => Exit.isSuccess(exit) ? Effect.void : Effect.orDie(files.remove(path))
  )
  if (isSecret === true) yield* Unversioned.key(path)
  yield* Effect.andThen(file.writeAll(Buffer.from(text)), file.sync)
  yield* DurableFile.syncParent(path)
})
