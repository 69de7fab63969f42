/** Whether the control port of gossip asks for a login. A file that cannot be read must not keep Raft from starting. */
import type { Disk } from "@dkv/storage"
import { Effect, Result, Schedule } from "effect"
import type { Scope } from "effect"
import * as Limits from "../Limits.ts"
import * as AuthorizationMark from "./AuthorizationMark.ts"

/** The answer of `AuthorizationMark`. It is true until that has read its file. */
export const make = Effect.fnUntraced(function*(
  options: AuthorizationMark.Options
): Effect.fn.Return<Effect.Effect<boolean>, never, Disk.Disk | Scope.Scope> {
  const first = yield* Effect.result(AuthorizationMark.make(options))
  if (Result.isSuccess(first)) return first.success
  yield* Effect.logWarning(
    `gossip cannot read whether authorization is on (${first.failure.message}), so its clients must log in. ` +
      `Make ${options.path} readable, or remove it`
  )
  let isOn = Effect.succeed(true)
  yield* AuthorizationMark.make(options).pipe(
    Effect.retry(Schedule.spaced(Limits.authorizationMarkMillis)),
    Effect.map((mark) => isOn = mark),
    Effect.forkScoped
  )
  return Effect.suspend(() => isOn)
})
