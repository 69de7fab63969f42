/** Serves members, settings, backups, users and roles. */
import { Status } from "@dkv/http2"
import type { Admin } from "@dkv/protocol"
import { Effect, Option, Pull, Stream } from "effect"
import { HttpApiBuilder } from "effect/http-api"
import { adminStatusOf, invalid } from "../http/Failures.ts"
import { loginOf } from "../http/HttpPeer.ts"
import * as Joining from "../http/Joining.ts"
import { failure } from "../http/RestCall.ts"
import { permissionExample } from "./AccessApi.ts"
import { Api } from "./Api.ts"
import * as Json from "./Json.ts"
import * as Mistakes from "./Mistakes.ts"
import { responseOf } from "./Responses.ts"
import { admin, type Handled, RestRequest } from "./RestRequest.ts"
import { millisOf } from "./Schemas.ts"

const needsChunks = failure(
  Status.make(
    "Unimplemented",
    "this request came as HTTP/1.0, where a backup that breaks off looks complete: use HTTP/1.1 or HTTP/2. " +
      "For nginx, add proxy_http_version 1.1"
  ),
  505
)

export const layerCluster = HttpApiBuilder.group(Api, "cluster", (handlers) =>
  handlers.handleAll({
    status: () => admin(({ maintenance }) => maintenance.status()),
    members: ({ query }) => admin(({ members }) => members.list(query.stale ?? false)),
    join: ({ payload }) => RestRequest.use(({ calls }) => Joining.join(calls, payload)),
    update: ({ params, payload }) => admin(({ members }) => members.update(params.member, payload)),
    leave: ({ params, query }) => admin(({ members }) => members.leave(params.member, query.force ?? false)),
    promote: ({ params, query }) => admin(({ members }) => members.promote(params.member, query.force ?? false)),
    transferLeader: ({ payload }) => admin(({ members }) => members.transferLeader(Option.fromUndefinedOr(payload.to))),
    settings: () => admin(({ maintenance }) => maintenance.settings({})),
    configure: ({ payload }) => admin(({ maintenance }) => maintenance.settings(payload)),
    compact: ({ payload }) => admin(({ maintenance }) => maintenance.compact(Option.fromUndefinedOr(payload.revision))),
    backup: Effect.fnUntraced(function*() {
      const { call, calls } = yield* RestRequest
      if (call.exchange.isHttp10 === true) return responseOf(needsChunks)
      const pull = yield* Stream.toPull(Stream.mapError(calls.maintenance.backup(), adminStatusOf))
      // A refusal comes before the first bytes, and gets its status.
      const first = yield* Pull.catchDone(pull, () => Effect.die("the backup is empty"))
      return Stream.concat(Stream.fromArray(first), Stream.fromPull(Effect.succeed(pull)))
    })
  }))

const change = (change: Admin.AccessChange): Handled<void> => admin(({ users }) => users.change(change))

const keysOf: typeof Json.boundsOf = (json) => Json.boundsOf(json).pipe(Mistakes.at([], permissionExample))

export const layerAccess = HttpApiBuilder.group(Api, "access", (handlers) =>
  handlers.handleAll({
    login: ({ payload: { password = "", ttl, user = "" } }) =>
      admin(({ users }) => users.logIn(user, password, ttl === undefined ? 0 : Math.max(1, millisOf(ttl)))),
    logout: () =>
      RestRequest.use(({ call }) => {
        const login = loginOf(call.exchange.headers.get("authorization") ?? "")
        return login?._tag === "Token"
          ? admin(({ users }) => users.logOut(login.token))
          : Effect.fail(invalid("send the token as Authorization: Bearer TOKEN"))
      }),
    list: () =>
      Effect.map(admin(({ users }) => users.list()), ({ enabled, roles, users }) => ({
        enabled,
        users,
        roles: roles.map(({ name, permissions }) => ({
          name,
          permissions: permissions.map((each) => ({ kind: each.kind, ...Json.fromBounds(each) }))
        }))
      })),
    enable: ({ payload }) => change({ _tag: payload.enabled ? "Enable" : "Disable" }),
    addUser: ({ payload }) => change({ _tag: "AddUser", user: payload.name, password: payload.password }),
    setPassword: ({ params, payload }) => change({ _tag: "SetPassword", ...params, ...payload }),
    deleteUser: ({ params }) => change({ _tag: "DeleteUser", ...params }),
    grantRole: ({ params }) => change({ _tag: "GrantRole", ...params }),
    revokeRole: ({ params }) => change({ _tag: "RevokeRole", ...params }),
    addRole: ({ payload }) => change({ _tag: "AddRole", role: payload.name }),
    deleteRole: ({ params }) => change({ _tag: "DeleteRole", ...params }),
    grantPermission: ({ params, payload }) =>
      Effect.flatMap(
        keysOf(payload),
        (bounds) => change({ _tag: "GrantPermission", ...params, permission: { kind: payload.kind, ...bounds } })
      ),
    revokePermission: ({ params, payload }) =>
      Effect.flatMap(keysOf(payload), (bounds) => change({ _tag: "RevokePermission", ...params, ...bounds }))
  }))
