/** Why an admin call is refused. */
import { Admin } from "@dkv/protocol"
import type { RaftError } from "@dkv/raft"
import { Effect } from "effect"

/**
 * `TooLarge` and `Expired` are errors of reads and of proposals with commands. Admin calls do not cause them. After
 * `Witness`, clients use another member.
 */
export const raftRefused = ({ message, reason }: RaftError): Admin.AdminError =>
  new Admin.AdminError({
    reason: reason === "Witness" ? "Refused" : reason === "TooLarge" || reason === "Expired" ? "Invalid" : reason,
    message
  })

export const refuse = (reason: Admin.AdminReason, message: string): Effect.Effect<never, Admin.AdminError> =>
  Effect.fail(new Admin.AdminError({ reason, message }))
