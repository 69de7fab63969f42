/** Why a caller may not do something, and what to do about it. Only a member with the present rights may deny a call. */
import { Bytes } from "@dkv/protocol"
import { RaftError, type RaftNode } from "@dkv/raft"
import { Effect } from "effect"
import { type Access, type Caller, unchecked } from "../users/Access.ts"
import type { Invalid } from "../Types.ts"
import * as Limits from "../Limits.ts"

const refuse = (message: string): Invalid => ({ _tag: "Invalid", reason: "PermissionDenied", message })

const notLoggedIn = refuse(
  "this cluster serves only its users: log in with a certificate, or with a user and password. A token may have ended"
)

/** The key as text that cannot imitate another message. */
const keyText = (key: Uint8Array): string => JSON.stringify(Bytes.text(key.subarray(0, 100)))

const keysText = (key: Uint8Array, isRange: boolean): string =>
  !isRange ? keyText(key) : key.every((byte) => byte === 0) ? "all keys" : `${keyText(key)} and what follows`

/** What an operation does, for the message. */
export const deed = (op: object, isRead: boolean): string =>
  "key" in op && op.key instanceof Uint8Array
    ? `${isRead ? "read" : "write"} ${keysText(op.key, "end" in op && (op.end as Uint8Array).length > 0)}`
    : "do all of this"

export const of = ({ users }: Access, caller: string, deed = "do this"): Invalid =>
  caller === ""
    ? notLoggedIn
    : users.has(caller)
    ? refuse(`${caller} may not ${deed}: an administrator can allow it with dkvctl role grant-permission`)
    : refuse(`there is no user ${caller}: an administrator can add one with dkvctl user add`)

export const notRoot = (access: Access, caller: string): Invalid =>
  caller === "" || !access.users.has(caller)
    ? of(access, caller)
    : refuse(`${caller} may not do this: it needs a user with the role root`)

export const is = (result: unknown): result is Invalid => (result as Invalid | undefined)?.reason === "PermissionDenied"

export const loginUnchecked: RaftError = new RaftError({
  reason: "Stopped",
  message: "this member did not have the present users when the client logged in: try again"
})

export const turnedOff: RaftError = new RaftError({
  reason: "Stopped",
  message: "authorization was turned off since this client connected: try again"
})

/**
 * Waits until this member has all changes of rights that were acknowledged before the call. Check the caller again
 * afterwards, and deny only then. A member that is behind would deny what the cluster allows.
 */
export const confirm = (
  raft: RaftNode.RaftNode["Service"],
  caller: Caller,
  denial: string,
  timeoutMillis: number = Limits.denialMillis
): Effect.Effect<unknown, RaftError> =>
  caller === unchecked ? Effect.fail(loginUnchecked) : Effect.mapError(
    raft.readBarrier({ timeout: Math.min(timeoutMillis, Limits.denialMillis), maxStaleness: 0 }),
    ({ reason }) =>
      new RaftError({
        reason: reason === "NoLeader" ? reason : "Stopped",
        message:
          `this member ${
            reason === "NoLeader" ? "has no leader" : "has not caught up"
          }, so its users and rights may be old: try again, or use another member. ` +
          `With the rights that it has now, it would refuse the call: ${denial}`
      })
  )
