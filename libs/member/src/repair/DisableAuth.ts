/** Turns authorization off, for a cluster to which no user can log in as root any more. */
import { Kv } from "@dkv/kv"
import { Effect, type Scope, Struct } from "effect"
import type { MemberIdentity } from "../identity/MemberIdentity.ts"
import type { MemberRecordError } from "../identity/MemberRecord.ts"
import * as Limits from "../Limits.ts"

/**
 * The setting works once. It may stay in a unit or a `.env`, and a restart after a crash must not open the cluster again. A start
 * without it lets it work anew.
 */
export const start = Effect.fnUntraced(function*(
  self: MemberIdentity,
  isAsked: boolean
): Effect.fn.Return<void, MemberRecordError, Kv.Kv | Scope.Scope> {
  const isUsed = self.record().hasDisabledAuth === true
  if (isAsked && isUsed) {
    return yield* Effect.logWarning(
      "--disable-auth was used at an earlier start, and has no effect now: to use it again, first start this member without it"
    )
  }
  if (isUsed) yield* self.update(Struct.omit(["hasDisabledAuth"]))
  if (!isAsked) return
  // This comes first, so that a crash leaves the cluster closed.
  yield* self.update((record) => ({ ...record, hasDisabledAuth: true }))
  yield* Effect.forkScoped(run)
})

/** Repeats it until the cluster has accepted it. */
const run: Effect.Effect<void, never, Kv.Kv> = Effect.gen(function*() {
  const { accounts } = yield* Kv.Kv
  if (accounts === undefined) return
  while (true) {
    const result = yield* Effect.result(
      accounts.change({ _tag: "Disable" }, { timeoutMillis: Limits.disableAuthMillis })
    )
    if (result._tag === "Success" && result.success === undefined) break
    const why = result._tag === "Failure" ? result.failure.message : result.success
    yield* Effect.logWarning("authorization could not be turned off yet:", why)
    yield* Effect.sleep(Limits.disableAuthMillis)
  }
  yield* Effect.logWarning(
    "authorization is off for the whole cluster: set a password for root, turn it on again, and start this member without --disable-auth"
  )
})
