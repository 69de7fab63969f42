/** Turns authorization off, for a cluster to which no user can log in as root any more. */
import { Kv } from "@dkv/kv"
import { Effect } from "effect"
import * as Limits from "../Limits.ts"

/** Repeats it until the cluster has accepted it. */
export const run: Effect.Effect<void, never, Kv.Kv> = Effect.gen(function*() {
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
