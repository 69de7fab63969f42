/** How a member checks passwords and tokens. */
import { Kv } from "@dkv/kv"
import { Metrics } from "@dkv/telemetry"
import { Effect, Layer } from "effect"
import { make } from "./auth/Logins.ts"
import * as Passwords from "./auth/Passwords.ts"
import { Gateways } from "./Gateways.ts"

export * from "./auth/Logins.ts"

/** Checks the logins of all gateways. */
export const layer: Layer.Layer<never, never, Gateways | Kv.Kv> = Layer.effectDiscard(
  Effect.gen(function*() {
    const { accounts } = yield* Kv.Kv
    const gateways = yield* Gateways
    if (accounts === undefined) return
    const logins = make(accounts, yield* Passwords.make)
    let refused = 0
    const { counter } = yield* Metrics.publisher
    counter("dkv_logins_refused_total", "Wrong passwords and tokens.", () => refused)
    const check: typeof logins.check = (login, remote) =>
      Effect.map(logins.check(login, remote), (found) => {
        if (typeof found === "string") refused++
        return found
      })
    yield* gateways.checkLogins?.({ ...logins, check }) ?? Effect.void
  })
)
