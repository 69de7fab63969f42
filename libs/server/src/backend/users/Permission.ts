/** Checks one right of a caller. `Rights` says which call needs which. */
import { Effect } from "effect"
import { userOf } from "../../auth/Caller.ts"
import { type BackendError, type Failure, refuse } from "../../BackendError.ts"
import type { Call } from "../Call.ts"

/** Fails if the caller lacks a login, the role, or the right to read the keys. It also fails if this member cannot tell. */
export const allow = (
  { caller, shared }: Call,
  need: "login" | "root" | ReadonlyArray<Uint8Array>
): Effect.Effect<void, Failure> =>
  Effect.flatMap(
    Effect.suspend(() => shared.store.accounts.confirmedDenialOf(userOf(caller), need)),
    (denial) =>
      caller.isShutOut?.() === true
        ? logInAgain
        : denial === undefined
        ? Effect.void
        : refuse("PermissionDenied", denial)
  )

/** After `Stopped`, a client makes a new connection. */
export const logInAgain: BackendError = refuse(
  "Stopped",
  "the users have changed since this client logged in: try again"
)
