import { Access } from "@dkv/kv"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Limits from "../../src/Limits.ts"
import * as Logins from "../../src/auth/Logins.ts"
import { hasRoomForTicket, ticketDigestOf } from "../../src/auth/Tickets.ts"

const ticket = new Uint8Array(32).fill(7)

describe("a ticket", () => {
  it.effect("spares the hash only for its own user with its own password, and is no token", () =>
    Effect.gen(function*() {
      const users = new Map(["ann", "root"].map((name) => [name, { hash: `hash of ${name}`, roles: [] }]))
      const access = {
        ...Access.initial,
        isEnabled: true,
        users,
        tokens: new Map([[ticketDigestOf(ticket, "pw"), "ann"]])
      }
      const { check } = Logins.make(
        {
          present: () => access,
          confirm: () => Effect.void,
          denialOf: () => Effect.undefined,
          change: () => Effect.never
        },
        { hash: () => Effect.never, verify: ({ isProven = false }) => Effect.succeed(isProven) }
      )
      const results = yield* Effect.forEach(
        [
          { _tag: "Password", user: "ann", password: "pw", ticket },
          { _tag: "Password", user: "root", password: "pw", ticket },
          { _tag: "Password", user: "ann", password: "other", ticket },
          { _tag: "Password", user: "ann", password: "pw", ticket: new Uint8Array(32) },
          { _tag: "Token", token: ticket }
        ] as const,
        (login) => check(login, "")
      )
      assert.deepStrictEqual(results.map((found) => typeof found === "object" && found.caller()), [
        "ann",
        false,
        false,
        false,
        false
      ])
    }))

  it("leaves room for tokens, of its user and of the cluster", () => {
    const hasRoom = (count: number, owner: string) =>
      hasRoomForTicket({
        ...Access.initial,
        tokens: new Map(Array.from({ length: count }, (_, at) => [`${at}`, owner]))
      }, "ann")
    assert.deepStrictEqual(
      [hasRoom(Limits.userTicketsMax - 1, "ann"), hasRoom(Limits.userTicketsMax, "ann")],
      [true, false]
    )
    assert.deepStrictEqual([hasRoom(Limits.ticketsMax - 1, "bob"), hasRoom(Limits.ticketsMax, "bob")], [true, false])
  })
})
