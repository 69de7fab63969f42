/** Serves members, settings, alarms, backups, users and roles. */
import { Admin } from "@dkv/protocol"
import { Effect, Option, Pull, Stream } from "effect"
import { userOf } from "../auth/Caller.ts"
import type * as Backend from "../backend/Backend.ts"
import { adminStatusOf, invalid } from "../http/Failures.ts"
import { orAdminStatus, orStatus } from "../http/HttpCalls.ts"
import { loginOf } from "../http/HttpPeer.ts"
import * as Joining from "../http/Joining.ts"
import { permissionExample } from "./AccessApi.ts"
import type { Api } from "./Api.ts"
import { type Handled, type Handlers, Ready } from "./Handler.ts"
import * as Json from "./Json.ts"
import * as ValidationErrors from "./ValidationErrors.ts"
import { millisOf } from "./Schemas.ts"

export const cluster: Handlers<typeof Api.groups.cluster> = {
  status: ({ calls }) => orAdminStatus(calls.maintenance.status()),
  survey: ({ calls }) =>
    Effect.map(orAdminStatus(calls.maintenance.survey()), ({ findings, isJoint, members, self }) => ({
      answeredBy: self.id,
      isJoint,
      members: members.map(({ activity, behindEntries, error, silentMillis, status, ...others }) => ({
        ...others,
        ...silentMillis !== undefined && { silentMillis },
        ...behindEntries !== undefined && { behindEntries },
        ...status && activity && { status, activity },
        ...error !== undefined && { error }
      })),
      findings
    })),
  members: ({ calls, query }) => orAdminStatus(calls.members.list(query.stale ?? false)),
  join: ({ calls, payload }) => Joining.join(calls, payload),
  update: ({ calls, params, payload }) => orAdminStatus(calls.members.update(params.member, payload)),
  leave: ({ calls, params, query }) => orAdminStatus(calls.members.leave(params.member, query.force ?? false)),
  promote: ({ calls, params, query }) => orAdminStatus(calls.members.promote(params.member, query.force ?? false)),
  transferLeader: ({ calls, payload }) =>
    orAdminStatus(calls.members.transferLeader(Option.fromUndefinedOr(payload.to))),
  settings: ({ calls }) => orAdminStatus(calls.maintenance.settings({})),
  configure: ({ calls, payload }) => orAdminStatus(calls.maintenance.settings(payload)),
  compact: ({ calls, payload }) => orAdminStatus(calls.maintenance.compact(Option.fromUndefinedOr(payload.revision))),
  alarms: ({ calls }) => Effect.map(orAdminStatus(calls.maintenance.alarms()), (alarms) => ({ alarms })),
  raiseAlarm: ({ calls, payload: { kind, member = Admin.noMember } }) =>
    Effect.map(orAdminStatus(calls.maintenance.raiseAlarm({ kind, member })), (changed) => ({ changed })),
  disarmAlarm: ({ calls, params: { kind }, query: { member = Admin.noMember } }) =>
    Effect.map(orAdminStatus(calls.maintenance.disarm({ kind, member })), (changed) => ({ changed })),
  hash: ({ calls, query }) => orStatus(calls.maintenance.hash(Option.fromUndefinedOr(query.revision))),
  backup: Effect.fnUntraced(function*({ calls, query }) {
    const pull = yield* Stream.toPull(Stream.mapError(calls.maintenance.backup(query.stale), adminStatusOf))
    // A refusal comes before the first bytes, and gets its status.
    const first = yield* Pull.catchDone(pull, () => Effect.die("the backup is empty"))
    const body = Stream.concat(Stream.fromArray(first), Stream.fromPull(Effect.succeed(pull)))
    return new Ready({ status: 200, type: "application/octet-stream", body })
  })
}

const change = (calls: Backend.Calls, change: Admin.AccessChange): Handled<void> =>
  orAdminStatus(calls.users.change(change))

const fromPermission = (permission: Admin.Permission) => ({ kind: permission.kind, ...Json.fromBounds(permission) })

const keysOf: typeof Json.boundsOf = (json) => Json.boundsOf(json).pipe(ValidationErrors.at([], permissionExample))

export const access: Handlers<typeof Api.groups.access> = {
  login: ({ calls, payload: { password = "", ttl, user = "" } }) =>
    orAdminStatus(calls.users.logIn(user, password, ttl === undefined ? 0 : Math.max(1, millisOf(ttl)))),
  logout: ({ call, calls }) => {
    const login = loginOf(call.exchange.headers.get("authorization") ?? "")
    return login?._tag === "Token"
      ? orAdminStatus(calls.users.logOut(login.token))
      : Effect.fail(invalid("send the token as Authorization: Bearer TOKEN"))
  },
  me: ({ caller, calls }) =>
    Effect.map(orAdminStatus(calls.users.visible()), ({ isWhole, view: { enabled, roles } }) => {
      const user = userOf(caller)
      return {
        enabled,
        ...enabled && user !== undefined && { user },
        mayDoAll: isWhole,
        permissions: isWhole ? [] : roles.flatMap(({ permissions }) => permissions.map(fromPermission))
      }
    }),
  list: ({ calls }) =>
    Effect.map(orAdminStatus(calls.users.list()), ({ enabled, roles, users }) => ({
      enabled,
      users,
      roles: roles.map(({ name, permissions }) => ({ name, permissions: permissions.map(fromPermission) }))
    })),
  enable: ({ calls, payload }) => change(calls, { _tag: payload.enabled ? "Enable" : "Disable" }),
  addUser: ({ calls, payload }) => change(calls, { _tag: "AddUser", user: payload.name, password: payload.password }),
  setPassword: ({ calls, params, payload }) => change(calls, { _tag: "SetPassword", ...params, ...payload }),
  deleteUser: ({ calls, params }) => change(calls, { _tag: "DeleteUser", ...params }),
  grantRole: ({ calls, params }) => change(calls, { _tag: "GrantRole", ...params }),
  revokeRole: ({ calls, params }) => change(calls, { _tag: "RevokeRole", ...params }),
  addRole: ({ calls, payload }) => change(calls, { _tag: "AddRole", role: payload.name }),
  deleteRole: ({ calls, params }) => change(calls, { _tag: "DeleteRole", ...params }),
  grantPermission: ({ calls, params, payload }) =>
    Effect.flatMap(
      keysOf(payload),
      (bounds) => change(calls, { _tag: "GrantPermission", ...params, permission: { kind: payload.kind, ...bounds } })
    ),
  revokePermission: ({ calls, params, payload }) =>
    Effect.flatMap(keysOf(payload), (bounds) => change(calls, { _tag: "RevokePermission", ...params, ...bounds }))
}
