/** Why a caller may not do something, and what to do about it. */
import { Bytes } from "@dkv/protocol"
import type { Access } from "./Access.ts"
import type { Invalid } from "./Kv.ts"

const refuse = (message: string): Invalid => ({ _tag: "Invalid", reason: "PermissionDenied", message })

const nobody = refuse(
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
    ? nobody
    : users.has(caller)
    ? refuse(`${caller} may not ${deed}: an administrator can allow it with dkvctl role grant-permission`)
    : refuse(`there is no user ${caller}: an administrator can add him with dkvctl user add`)

export const notRoot = (access: Access, caller: string): Invalid =>
  caller === "" || !access.users.has(caller)
    ? of(access, caller)
    : refuse(`${caller} may not do this: it needs a user with the role root`)
