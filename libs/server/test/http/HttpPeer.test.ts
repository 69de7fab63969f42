import { Access } from "@dkv/kv"
import { assert, it } from "@effect/vitest"
import { Effect, Option } from "effect"
import * as Caller from "../../src/auth/Caller.ts"
import { Identity } from "../../src/auth/Identity.ts"
import type { Logins } from "../../src/auth/Logins.ts"
import { HttpPeer } from "../../src/http/HttpPeer.ts"

/** With `isEnabledLater`, the user is that of a call that goes on, such as a watch. */
const identify = (
  certificate: string,
  isEnabled: boolean,
  isEnabledLater = isEnabled
): Effect.Effect<string | undefined> => {
  const access = { ...Access.initial, isEnabled, users: new Map([["root", { hash: "", roles: [] }]]) }
  const logins = () => ({ accounts: { present: () => access } }) as unknown as Logins
  const identity = new Identity(certificate, logins, "")
  const peer = new HttpPeer({ remote: "", identity, raw: Option.none(), closing: Effect.never }, logins)
  return Effect.match(peer.identify(new Map([["authorization", "Bearer of-a-proxy"]])), {
    onSuccess: (caller) => {
      access.isEnabled = isEnabledLater
      return Caller.userOf(caller)
    },
    onFailure: ({ code }) => code
  })
}

it.effect("a wrong header leaves the user of a certificate, but only while authorization is off", () =>
  Effect.gen(function*() {
    const found = yield* Effect.all([identify("root", false), identify("", false), identify("root", true)])
    assert.deepStrictEqual(found, ["root", Access.unchecked, "Unauthenticated"])
    assert.strictEqual(yield* identify("root", false, true), Access.unchecked)
  }))
