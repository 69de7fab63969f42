/**
 * Reports a run or a message that needs attention. The report is a message for an actor of dkv, and commits with the change that it
 * is about. So the hook of the program gets it at least once (`runtime/actors/TroubleHook.ts`).
 */
import * as Limits from "../../base/Limits.ts"
import type { Changes } from "../../storage/Changes.ts"
import type { Address } from "../../storage/Layout.ts"
import type { Sender } from "./Sender.ts"

export const type = "dkv/Trouble"

/** A run or a message that has stopped. */
export interface Trouble {
  /** It is the same in each repeat of this report. Use it as the idempotency key of a ticket. */
  readonly key: string
  readonly kind: "run" | "message" | "schedule" | "backup"
  /** A message that is `paused` or `blocked` holds the inbox of its actor. */
  readonly status: "failed" | "paused" | "blocked"
  /** That of the workflow, the actor or the schedule. For a backup, the kind of its finding. */
  readonly name: string
  /** The key of the run, the id of the actor, or the URL of the backup. */
  readonly id: string
  /** The id of a message, as `dkvctl actors retry` takes it. */
  readonly message?: string
  /** One line for a person, such as `the workflow Order "17" is paused`. */
  readonly title: string
  readonly error: string
  /** Where the program has thrown. An error that dkv has made has none. */
  readonly stack?: string
  /** The program has failed on purpose, with a `Failure` or a declared error. */
  readonly isDeclared: boolean
  /** In milliseconds since 1970. */
  readonly sinceMillis: number
}

/** The payload of its message. */
export interface Report {
  readonly trouble: Trouble
  /** The calls of the hook that have failed. */
  readonly failures: number
  /** The time of the first of them. */
  readonly failedAt?: number
}

/** Adds a report to a commit. It lies in the shard of its subject, so the same runner usually takes it. */
export const report = (
  sender: Sender,
  changes: Changes,
  { entityType, shardId }: Address,
  { stack, ...fields }: Omit<Trouble, "stack"> & { readonly stack: string | undefined }
): void => {
  if (!sender.troubles.hasHook || entityType === type) return
  const trouble: Trouble = {
    ...fields,
    error: fields.error.slice(0, Limits.reasonLengthMax),
    ...stack !== undefined && { stack }
  }
  // A hook that hangs must not take the places of other actors. So a few actors of each shard share all reports.
  const entityId = `${shardId.group}:${shardId.id}/${sender.troubles.count++ % Limits.troubleActors}`
  send(sender, changes, { shardId, entityType: type, entityId }, { trouble, failures: 0 })
}

export const send = (sender: Sender, changes: Changes, address: Address, input: Report, deliverAt?: number): void =>
  void sender.write(changes, { address, message: { name: "report", input }, deliverAt })
