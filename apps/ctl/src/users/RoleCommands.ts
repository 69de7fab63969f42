/** The commands `dkvctl role`: roles and their permissions. */
import { Effect } from "effect"
import { Command } from "effect/cli"
import * as Answer from "../Answer.ts"
import * as Params from "../Params.ts"
import * as Session from "../Session.ts"
import * as Text from "../terminal/Text.ts"
import { wrong } from "../UsageError.ts"
import { change, role } from "./AccessChange.ts"
import { permissionText, rangeFlags, rangeOf, rangeText } from "./PermissionRange.ts"

const roleList = Command.make(
  "role-list",
  {},
  () =>
    Session.run(Effect.fnUntraced(function*({ format }, cluster) {
      const { roles } = yield* cluster.access
      yield* Answer.print(format, {
        simple: roles.map(({ name, permissions }) => `${name}\t${permissions.map(permissionText).join(", ")}\n`).join(
          ""
        ),
        json: {
          roles: roles.map(({ name, permissions }) => ({
            name,
            permissions: permissions.map(({ end, key, kind }) => ({
              kind,
              ...Text.jsonField("key", key),
              ...Text.jsonField("end", end)
            }))
          }))
        },
        head: ["role", "permission"],
        rows: roles.flatMap(({ name, permissions }) =>
          permissions.length === 0 ? [[name, ""]] : permissions.map((each) => [name, permissionText(each)])
        )
      })
    }))
).pipe(
  Command.withDescription("Lists the roles with their permissions. The role root is not listed: it may do everything."),
  Command.withShortDescription("List roles")
)

const roleAdd = Command.make(
  "role-add",
  { role },
  (given) => change({ _tag: "AddRole", role: given.role }, `the role ${given.role} was added`)
).pipe(
  Command.withDescription("Adds a role without permissions."),
  Command.withShortDescription("Add a role")
)

const roleDelete = Command.make(
  "role-delete",
  { role },
  (given) => change({ _tag: "DeleteRole", role: given.role }, `the role ${given.role} was deleted`)
).pipe(
  Command.withDescription("Deletes a role, and takes it from all users."),
  Command.withShortDescription("Delete a role")
)

const kinds = ["read", "write", "readwrite"] as const

const roleGrant = Command.make(
  "role-grant-permission",
  {
    role,
    kind: Params.argument("kind", "read, write or readwrite"),
    ...rangeFlags
  },
  Effect.fnUntraced(function*(given) {
    const kind = kinds.find((each) => each === given.kind.toLowerCase())
    if (kind === undefined) return yield* wrong(`"${given.kind}" is no kind of permission: it is ${kinds.join(", ")}`)
    const range = yield* rangeOf(given)
    const permission = { kind, ...range }
    yield* change(
      { _tag: "GrantPermission", role: given.role, permission },
      `${given.role} may ${permissionText(permission)}`
    )
  })
).pipe(
  Command.withDescription(
    "Gives a role a permission for a key, a prefix or a range. It replaces the one for the same range."
  ),
  Command.withShortDescription("Give a permission to a role"),
  Command.withExamples([
    { command: "dkvctl role grant-permission reader read --prefix config/", description: "All keys below config/" },
    { command: "dkvctl role grant-permission shop readwrite --prefix ''", description: "Every key" }
  ])
)

const roleRevoke = Command.make(
  "role-revoke-permission",
  { role, ...rangeFlags },
  Effect.fnUntraced(function*(given) {
    const range = yield* rangeOf(given)
    yield* change(
      { _tag: "RevokePermission", role: given.role, ...range },
      `${given.role} has no permission for ${rangeText(range)} any more`
    )
  })
).pipe(
  Command.withDescription("Takes the permission for exactly this key, prefix or range from a role."),
  Command.withShortDescription("Take a permission from a role")
)

export const commands = [roleList, roleAdd, roleDelete, roleGrant, roleRevoke] as const
