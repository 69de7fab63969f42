/** How a member checks passwords and tokens. */
import { Kv } from "@dkv/kv"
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
    if (accounts !== undefined) yield* gateways.checkLogins?.(make(accounts, yield* Passwords.make)) ?? Effect.void
  })
)
