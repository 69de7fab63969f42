/**
 * Asks a new member for its id. The new member chose its id when it created its data directory, and waits until it is
 * added. The program that composes the member supplies this service.
 */
import { Admin } from "@dkv/protocol"
import type { Configuration } from "@dkv/raft"
import { Context, Effect } from "effect"

export interface Candidate {
  /** 16 hex digits. */
  readonly id: string
  /** The client address that it was started with, or empty if it is not known. */
  readonly clientAddress: string
  /** Whether it was started as a witness. */
  readonly witness: boolean
}

export interface Admission {
  /**
   * Asks the member at `peerAddress` for its id. Fails if there is no reply, if the member has another name, or if it
   * belongs to a cluster already.
   */
  readonly identify: (name: string, peerAddress: string) => Effect.Effect<Candidate, Admin.AdminError>
  /** Notifies the new member that it was added. If the message is lost, the new member detects it by itself. */
  readonly admitted: (member: Configuration.Member, configuration: Configuration.Configuration) => Effect.Effect<void>
  /** Makes the id of a place for a member that does not run yet. Without it, no place can be reserved. */
  readonly newId?: Effect.Effect<string>
}

/** By default a member can only be added by its id. */
export const Admission: Context.Reference<Admission> = Context.Reference<Admission>("@dkv/server/Admission", {
  defaultValue: () => ({
    identify: (name) =>
      Effect.fail(
        new Admin.AdminError({
          reason: "Invalid",
          message: `this member cannot ask ${name} for its id: give the id too`
        })
      ),
    admitted: () => Effect.void
  })
})
