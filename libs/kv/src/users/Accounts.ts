/** Users, roles and logins, as the gateways of a member use them. */
import type { RaftError } from "@dkv/raft"
import type { Effect } from "effect"
import type * as Access from "./Access.ts"
import type { AccessChange } from "./AccessChange.ts"
import type { Refusal } from "./AccessDraft.ts"
import type { Failed, Invalid } from "../Types.ts"

export interface Timeout {
  readonly timeoutMillis: number
}

export interface Accounts {
  /** As this member has them. `confirm` first, if the answer must not be old. Undefined while it has no state. */
  readonly present: () => Access.Access | undefined
  /** Waits until this member has everything that was acknowledged before the call. */
  readonly confirm: (options: Timeout) => Effect.Effect<void, RaftError>
  /**
   * Why the caller may not do something that needs a login, the role `root`, or to read some keys. Undefined if it is
   * allowed.
   */
  readonly denialOf: (
    caller: Access.Caller,
    needs: "login" | "root" | ReadonlyArray<Uint8Array>
  ) => Effect.Effect<string | undefined>
  /** The same, but a denial holds for the present rights of the cluster. Fails if this member cannot get those now. */
  readonly confirmedDenialOf?: (
    ...asked: Parameters<Accounts["denialOf"]>
  ) => Effect.Effect<string | undefined, RaftError>
  /** Makes a change. Returns why it has no effect, or undefined. */
  readonly change: (
    change: AccessChange,
    options: Timeout
  ) => Effect.Effect<Refusal | Invalid | Failed | undefined, RaftError>
}
