/**
 * Who may make which call while authorization is on. Rights on keys are not here: the store checks them for each operation,
 * watch and lock (`rights/Permits.ts` of @dkv/kv).
 */
import { Effect, Stream } from "effect"
import { userOf } from "../auth/Caller.ts"
import { type BackendError, errorOf, type Failure } from "../BackendError.ts"
import * as Limits from "../Limits.ts"
import type { Call, Unguarded } from "./Call.ts"
import type { Leases } from "./locks/Leases.ts"
import type { Maintenance } from "./admin/Maintenance.ts"
import type { Members } from "./admin/Members.ts"
import { allow, logInAgain } from "./users/Permission.ts"
import type { Sessions } from "./users/Sessions.ts"
import type { Users } from "./users/Users.ts"

/**
 * What a caller needs. With `own`, the call itself checks the password, or the store checks the keys. `staleRoot` is the role
 * root by the users that this member has, without the leader's confirmation, as for a stale read.
 */
type Need = "own" | "login" | "root" | "staleRoot"

/** A call without a row does not compile. */
type Table<Calls> = {
  readonly [Name in keyof Calls]:
    | Need
    | (Calls[Name] extends (...given: infer Given) => unknown ? (...given: Given) => Need : never)
}

export const members: Table<Members> = {
  list: "login",
  endpoints: "own",
  join: "root",
  reserve: "root",
  leave: "root",
  promote: "root",
  update: "root",
  transferLeader: "root"
}

export const maintenance: Table<Maintenance> = {
  status: "login",
  survey: "login",
  settings: (changes) => Object.keys(changes).length > 0 ? "root" : "login",
  compact: "root",
  skipTo: "root",
  freeSpace: "root",
  erase: "root",
  alarms: "login",
  raiseAlarm: "root",
  disarm: "root",
  hash: "root",
  backup: (isStale) => isStale === true ? "staleRoot" : "root"
}

export const leases: Table<Leases> = { grant: "own", revoke: "own", renew: "login", look: "login", list: "login" }

export const sessions: Table<Sessions> = { open: "login" }

export const users: Table<Users> = {
  list: "root",
  listInParts: "root",
  visible: "login",
  checkLogin: "login",
  change: "root",
  shareToken: "own",
  logIn: "own",
  makeTicket: "own",
  logOut: "own"
}

/** The same calls, refused for a caller who may not make them. A stream ends when its caller loses the right. */
export const guard = <Calls extends object>(call: Call, table: Table<Calls>, calls: Unguarded<Calls>): Calls => {
  type Any = (...given: ReadonlyArray<unknown>) => Effect.Effect<unknown, Failure> | Stream.Stream<unknown, Failure>
  const toError = (failure: Failure): BackendError => errorOf(failure, userOf(call.caller))
  const guarded = Object.entries(table as Record<string, Need | ((...given: ReadonlyArray<unknown>) => Need)>).map((
    [name, row]
  ): readonly [string, Any] => [name, (...given) => {
    const need = typeof row === "function" ? row(...given) : row
    // This only describes the work. Nothing runs before the check.
    const work = (calls as Record<string, Any>)[name]!(...given)
    if (Effect.isEffect(work)) return Effect.mapError(Effect.andThen(check(call, need), work), toError)
    return Stream.unwrap(Effect.as(check(call, need), work)).pipe(
      Stream.tap(() => need === "own" ? Effect.void : allow(call, roleOf(need))),
      Stream.mapError(toError)
    )
  }])
  return Object.fromEntries(guarded) as Calls
}

const check = Effect.fnUntraced(function*(call: Call, need: Need): Effect.fn.Return<void, Failure> {
  const { accounts } = call.shared.store
  if (call.caller.isOutdated() || call.caller.isShutOut?.() === true) return yield* logInAgain
  if (need === "own" || userOf(call.caller) === undefined) return
  // This member may not know the present rights yet.
  if (need === "root" && accounts.present() !== undefined) {
    yield* accounts.confirm({ timeoutMillis: Limits.confirmMillis })
  }
  yield* allow(call, roleOf(need))
})

const roleOf = (need: Exclude<Need, "own">): "login" | "root" => need === "staleRoot" ? "root" : need
