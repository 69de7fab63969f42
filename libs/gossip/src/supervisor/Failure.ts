/** Why a run of a supervised member has ended. */
import { type Disk, Storage } from "@dkv/storage"
import { Cause } from "effect"
import type * as Gossip from "../Gossip.ts"
import type { GossipError } from "../GossipError.ts"

export type RunError = Gossip.StartError | GossipError | Disk.DiskError

export interface Failure {
  readonly message: string
  /** Only then may the data be set aside. */
  readonly isDamage: boolean
}

export const of = (cause: Cause.Cause<RunError>): Failure => {
  const error = cause.reasons.find(Cause.isFailReason)?.error
  const found = error?._tag === "GossipError" && error.cause instanceof Storage.StorageError ? error.cause : error
  if (found === undefined) return { message: String(Cause.squash(cause)), isDamage: false }
  const { message } = found
  return { message, isDamage: found._tag === "StorageError" && found.reason === "Corrupt" }
}
