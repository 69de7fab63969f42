/** The commands `dkvctl auth`, which turn authorization on and off. */
import { Effect } from "effect"
import { Command } from "effect/cli"
import * as Answer from "../Answer.ts"
import * as Session from "../Session.ts"
import { change } from "./AccessChange.ts"

const authEnable = Command.make(
  "auth-enable",
  {},
  () => change({ _tag: "Enable" }, "authorization is on: calls without a user are refused")
).pipe(
  Command.withDescription(
    `Turns authorization on: from now on, only users are served, with the permissions of their roles. Before that:

  dkvctl user add root                    (or --no-password, with a certificate for root)
  dkvctl user grant-role root root
  and the same for each program, with a role and its permissions. Give the programs their passwords or certificates.

  Do this as root (--user root, or --certs-dir certs/root). dkv refuses it until there is a user who can turn it off again.`
  ),
  Command.withShortDescription("Serve only users, with their permissions")
)

const authDisable = Command.make(
  "auth-disable",
  {},
  () => change({ _tag: "Disable" }, "authorization is off: every client may do everything")
).pipe(
  Command.withDescription("Turns authorization off. Users and roles stay."),
  Command.withShortDescription("Serve all clients")
)

const authStatus = Command.make(
  "auth-status",
  {},
  () =>
    Session.run(Effect.fnUntraced(function*({ format }, cluster) {
      const { enabled, roles, users } = yield* cluster.access
      const state = enabled ? "on" : "off"
      yield* Answer.print(format, {
        simple: `authorization is ${state}; there are ${users.length} users and ${roles.length} roles\n`,
        json: { enabled, users: users.length, roles: roles.length },
        head: ["authorization", "users", "roles"],
        rows: [[state, String(users.length), String(roles.length)]]
      })
    }))
).pipe(
  Command.withDescription("Tells whether authorization is on."),
  Command.withShortDescription("Whether only users are served")
)

export const commands = [authStatus, authEnable, authDisable] as const
