/**
 * Converts errors of RocksDB to `StorageError`. Some errors of the binding have an errno, others only the message of
 * RocksDB.
 */
import type { DiskError } from "../disk/Disk.ts"
import { StorageError } from "../ordered/Storage.ts"

const describe = (cause: unknown): { readonly code: string; readonly message: string } => {
  // The error of a failed batch has the reason as its cause. The error of a bulk read has one error per key.
  const inner = cause instanceof AggregateError
    ? cause.errors.find((error) => error)
    : cause instanceof Error
    ? cause.cause
    : undefined
  const error = (inner ?? cause) as { readonly code?: unknown; readonly message?: unknown }
  return { code: String(error?.code ?? ""), message: String(error?.message ?? error) }
}

const reasonOf = (code: string, message: string): StorageError["reason"] => {
  if (code === "ENOSPC" || code === "EDQUOT" || /no space left|quota exceeded/i.test(message)) return "Full"
  if (/lock hold|while lock file/i.test(message)) return "Locked"
  if (/session is closed|is destroyed/i.test(message)) return "Closed"
  if (/corrupt|(checksum|crc) mismatch|bad (block|record|magic)|truncated|does not exist|no such file/i.test(message)) {
    return "Corrupt"
  }
  return "Io"
}

/** Converts an error of an operation on the database in `directory`. */
export const fromNative = (directory: string) => (cause: unknown): StorageError => {
  const { code, message } = describe(cause)
  const reason = reasonOf(code, message)
  const advice = reason === "Full" ? ": free some disk space and start again" : ""
  return new StorageError({ reason, message: `${directory}: ${message}${advice}`, cause })
}

/** Converts an error of the files next to the database. */
export const fromDisk = (error: DiskError): StorageError =>
  new StorageError({
    reason: error.reason === "Full" || error.reason === "Locked" ? error.reason : "Io",
    message: error.message,
    cause: error
  })
