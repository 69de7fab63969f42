import { Schema } from "effect"
import type { DiskError } from "../disk/Disk.ts"

/**
 * The data directory cannot be used. Nothing in it was changed.
 *
 * - `Locked`: another process uses it, and the message contains its process id. Stop that process, or choose another
 *   directory.
 * - `Foreign`: the directory contains something else, or a newer version of dkv wrote it. Choose another directory, or
 *   start that version.
 * - `Full`, `Io`: the operating system returned an error.
 */
export class DataDirectoryError extends Schema.TaggedError<DataDirectoryError>()("DataDirectoryError", {
  reason: Schema.Literals(["Locked", "Foreign", "Full", "Io"]),
  message: Schema.String,
  path: Schema.String,
  cause: Schema.optional(Schema.Defect())
}) {}

export const fromDisk = (error: DiskError): DataDirectoryError =>
  new DataDirectoryError({
    reason: error.reason === "Full" || error.reason === "Locked" ? error.reason : "Io",
    message: error.reason === "Locked"
      ? `${error.message}: stop that process, or choose another directory`
      : error.message,
    path: error.path,
    cause: error
  })
