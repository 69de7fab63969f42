/** The endpoints for users, roles and logins. */
import { Admin } from "@dkv/protocol"
import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiGroup } from "effect/http-api"
import { about, error, keys, optional, Text, Time } from "./Schemas.ts"

const { kind } = Admin.Permission.fields

export const permissionExample = { kind: "read", prefix: "config/" } as const

const Permission = Schema.Struct({ kind, ...keys }).annotate({
  identifier: "Permission",
  examples: [permissionExample]
})

const user = Text
const role = Text
const password = Text.annotate({ description: "Empty for a user who has only a certificate" })

export const group = HttpApiGroup.make("access").add(
  HttpApiEndpoint.post("login", "/login", {
    payload: Schema.Struct({
      user: optional(Text, "Default: the user of this request"),
      password: Schema.optionalKey(Text),
      ttl: optional(Time, "Default 1h")
    }).annotate({ examples: [{ user: "ann", password: "secret", ttl: "1h" }] }),
    success: Schema.Struct({ user, token: Schema.Uint8ArrayFromHex, ttlMillis: Schema.Int }),
    error
  }).annotateMerge(about("Make a token", "Send it as `Authorization: Bearer TOKEN`, to any member.")),
  HttpApiEndpoint.post("logout", "/logout", { error }).annotateMerge(about("End the token of this request")),
  HttpApiEndpoint.get("me", "/me", {
    success: Schema.Struct({
      enabled: Schema.Boolean.annotate({ description: "Whether authorization is on" }),
      user: Schema.optionalKey(user),
      mayDoAll: Schema.Boolean.annotate({ description: "The user has the role root, or authorization is off" }),
      permissions: Schema.Array(Permission)
    }),
    error
  }).annotateMerge(about("Show the user of this request, and its permissions")),
  HttpApiEndpoint.get("list", "/access", {
    success: Schema.Struct({
      ...Admin.AccessView.fields,
      roles: Schema.Array(Schema.Struct({ name: role, permissions: Schema.Array(Permission) }))
    }),
    error
  }).annotateMerge(about("List users and roles")),
  HttpApiEndpoint.patch("enable", "/access", {
    payload: Schema.Struct({ enabled: Schema.Boolean }).annotate({ examples: [{ enabled: true }] }),
    error
  })
    .annotateMerge(about("Turn authorization on or off")),
  HttpApiEndpoint.post("addUser", "/users", {
    payload: Schema.Struct({ name: user, password }).annotate({ examples: [{ name: "ann", password: "secret" }] }),
    error
  })
    .annotateMerge(about("Add a user")),
  HttpApiEndpoint.patch("setPassword", "/users/:user", {
    params: { user },
    payload: Schema.Struct({ password }).annotate({ examples: [{ password: "secret" }] }),
    error
  })
    .annotateMerge(about("Change a password")),
  HttpApiEndpoint.delete("deleteUser", "/users/:user", { params: { user }, error })
    .annotateMerge(about("Delete a user")),
  HttpApiEndpoint.put("grantRole", "/users/:user/roles/:role", { params: { user, role }, error })
    .annotateMerge(about("Give a user a role")),
  HttpApiEndpoint.delete("revokeRole", "/users/:user/roles/:role", { params: { user, role }, error })
    .annotateMerge(about("Take a role from a user")),
  HttpApiEndpoint.post("addRole", "/roles", {
    payload: Schema.Struct({ name: role }).annotate({ examples: [{ name: "readers" }] }),
    error
  })
    .annotateMerge(about("Add a role")),
  HttpApiEndpoint.delete("deleteRole", "/roles/:role", { params: { role }, error })
    .annotateMerge(about("Delete a role")),
  HttpApiEndpoint.post("grantPermission", "/roles/:role/grant", { params: { role }, payload: Permission, error })
    .annotateMerge(about("Give a role a permission")),
  HttpApiEndpoint.post("revokePermission", "/roles/:role/revoke", {
    params: { role },
    payload: Schema.Struct({ ...keys, kind: optional(kind, "Ignored: the permission is taken whatever its kind") })
      .annotate({ examples: [{ prefix: "config/" }] }),
    error
  }).annotateMerge(about("Take the permission for exactly these keys from a role"))
)
