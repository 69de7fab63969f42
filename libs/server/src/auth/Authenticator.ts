/**
 * Decides who a client with a login is, for every protocol. While authorization is off, a login that is wrong or cannot be
 * checked does not matter. Once it is on, the calls of such a client fail with `Stopped`, so that it logs in again.
 */
import { Access } from "@dkv/kv"
import { Effect } from "effect"
import type { Logins, Proof } from "./Logins.ts"

/** Of a client whose login this member could not check. */
export const unchecked: Proof = { caller: () => Access.unchecked, isToken: false, hash: "" }

/** Of a client whose login was wrong while authorization was off. It may be right by the time that a call is checked. */
export const wrongSoFar: Proof = { ...unchecked }

/** Returns who the client is, or why its login is refused. Fails if it cannot be checked now. `check` checks that login. */
export const authenticate = (
  { accounts }: Logins,
  check: ReturnType<Logins["check"]>
): ReturnType<Logins["check"]> =>
  Effect.suspend(() => {
    // A witness does not know the users, nor does a member that has no data yet.
    if (accounts.present() === undefined) return Effect.succeed(unchecked)
    const isEnabled = () => accounts.present()?.isEnabled === true
    return Effect.matchEffect(check, {
      onSuccess: (found) => Effect.succeed(typeof found === "string" && !isEnabled() ? wrongSoFar : found),
      onFailure: (error) => isEnabled() ? Effect.fail(error) : Effect.succeed(unchecked)
    })
  })
