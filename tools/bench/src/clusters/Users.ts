/** Turns authorization on in a dkv cluster, with `root` and a user who may read and write a range. */
import { Client } from "@dkv/client"
import type { Admin, KeyBounds } from "@dkv/protocol"
import { Effect } from "effect"
import { BenchError } from "../BenchError.ts"

const password = "correct horse battery staple"

export const root = { user: "root", password }
export const writer = { user: "writer", password }

export const enable = Effect.fnUntraced(function*(endpoints: ReadonlyArray<string>, range: KeyBounds.Bounds) {
  yield* change([
    { _tag: "AddUser", ...root },
    { _tag: "GrantRole", user: root.user, role: "root" },
    { _tag: "AddUser", ...writer },
    { _tag: "AddRole", role: "writer" },
    { _tag: "GrantPermission", role: "writer", permission: { kind: "readwrite", ...range } },
    { _tag: "GrantRole", user: writer.user, role: "writer" }
  ], { endpoints })
  yield* change([{ _tag: "Enable" }], { endpoints, login: root })
})

const change = (changes: ReadonlyArray<Admin.AccessChange>, options: Client.Options) =>
  Effect.flatMap(Client.Client, (client) => Effect.forEach(changes, (change) => client.changeAccess(change))).pipe(
    Effect.provide(Client.layer(options)),
    Effect.mapError((cause) => new BenchError({ message: "authorization could not be turned on", cause }))
  )
