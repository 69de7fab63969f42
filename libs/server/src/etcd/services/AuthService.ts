/** The service `Auth`. In dkv the role `root` exists without being added, and needs no permissions. */
import { Status } from "@dkv/http2"
import { Bytes, KeyBounds } from "@dkv/protocol"
import type { Admin } from "@dkv/protocol"
import { Auth, type Permission, Permission_Type } from "@dkv/protocol/internal/etcd"
import { Effect } from "effect"
import type { Calls } from "../../backend/Backend.ts"
import type { Fault, Gateway, Method } from "../Gateway.ts"
import * as Errors from "../wire/Errors.ts"

const { method } = Auth
const root = "root"

/** In the order of `Permission.Type`. */
const kinds: ReadonlyArray<Admin.Permission["kind"]> = ["read", "write", "readwrite"]

const noHashes = Status.make("InvalidArgument", "dkv cannot check the hashed passwords of etcd: send the password")

export const methods = (gateway: Gateway): ReadonlyArray<Method> => [
  // A client may still send the token that it wants to replace.
  gateway.openMethod(
    method.authenticate,
    (call, bytes) =>
      gateway.answer(
        call,
        method.authenticate,
        bytes,
        ({ name, password }) =>
          Effect.mapBoth(gateway.callsOf(call, call.peer.withoutLogin).users.shareToken(name, password), {
            onSuccess: (token) => ({ token: Buffer.from(token).toString("hex") }),
            onFailure: (error): Fault =>
              error.reason === "Unsupported"
                ? Errors.authorizationOff
                : error.reason === "Unauthenticated" || error.reason === "PermissionDenied"
                ? Errors.wrongLogin
                : error
          })
      )
  ),
  gateway.unary(
    method.authEnable,
    Effect.fnUntraced(function*(_, { users }) {
      const found = (yield* users.list()).users.find(({ name }) => name === root)
      if (found?.roles.includes(root) !== true) {
        return yield* Effect.fail(found ? Errors.rootWithoutRole : Errors.rootMissing)
      }
      return yield* Effect.as(users.change({ _tag: "Enable" }, { mayLogInLater: true }), {})
    })
  ),
  gateway.unary(method.authDisable, (_, calls) => change(calls, { _tag: "Disable" })),
  gateway.unary(
    method.authStatus,
    (_, { users }) =>
      Effect.map(users.visible(), ({ revision, view }) => ({ enabled: view.enabled, authRevision: BigInt(revision) }))
  ),
  ...userMethods(gateway),
  ...roleMethods(gateway)
]

const userMethods = (gateway: Gateway): ReadonlyArray<Method> => [
  gateway.unary(method.userAdd, ({ hashedPassword, name: user, options, password }, calls) => {
    if (user === "") return Effect.fail(Errors.userEmpty)
    if (options?.noPassword === true) return change(calls, { _tag: "AddUser", user, password: "" })
    return password === "" && hashedPassword !== ""
      ? Effect.fail(noHashes)
      : change(calls, { _tag: "AddUser", user, password })
  }),
  gateway.unary(
    method.userChangePassword,
    ({ hashedPassword, name: user, password }, calls) =>
      hashedPassword !== "" ? Effect.fail(noHashes) : change(calls, { _tag: "SetPassword", user, password })
  ),
  gateway.unary(method.userDelete, ({ name: user }, calls) => change(calls, { _tag: "DeleteUser", user })),
  gateway.unary(method.userGrantRole, ({ role, user }, calls) => change(calls, { _tag: "GrantRole", user, role })),
  gateway.unary(
    method.userRevokeRole,
    Effect.fnUntraced(function*({ name: user, role }, calls) {
      const found = (yield* calls.users.list()).users.find(({ name }) => name === user)
      if (found?.roles.includes(role) === false) return yield* Effect.fail(Errors.roleNotGranted)
      return yield* change(calls, { _tag: "RevokeRole", user, role })
    })
  ),
  gateway.unary(
    method.userList,
    (_, { users }) => Effect.map(users.list(), (view) => ({ users: view.users.map(({ name }) => name) }))
  ),
  gateway.unary(
    method.userGet,
    Effect.fnUntraced(function*(request, { users }) {
      const { isWhole, view } = yield* users.visible()
      const found = view.users.find(({ name }) => name === request.name)
      return found ? { roles: [...found.roles] } : yield* Effect.fail(isWhole ? Errors.userNotFound : Errors.denied)
    })
  )
]

const roleMethods = (gateway: Gateway): ReadonlyArray<Method> => [
  gateway.unary(
    method.roleAdd,
    ({ name: role }, calls) =>
      role === "" ? Effect.fail(Errors.roleEmpty) : changeRole(calls, { _tag: "AddRole", role })
  ),
  gateway.unary(method.roleGrantPermission, ({ name: role, perm }, calls) => {
    if (perm === undefined) return Effect.fail(Errors.permissionNotGiven)
    const kind = kinds[perm.permType]
    return kind === undefined || !hasKeys(perm)
      ? Effect.fail(Errors.invalidManagement)
      : changeRole(calls, { _tag: "GrantPermission", role, permission: { kind, key: perm.key, end: perm.rangeEnd } })
  }),
  gateway.unary(
    method.roleRevokePermission,
    ({ key, rangeEnd: end, role }, calls) => changeRole(calls, { _tag: "RevokePermission", role, key, end })
  ),
  gateway.unary(
    method.roleDelete,
    Effect.fnUntraced(function*({ role }, calls) {
      if (role !== root) return yield* change(calls, { _tag: "DeleteRole", role })
      const view = yield* calls.users.list()
      if (view.enabled) return yield* Effect.fail(Errors.invalidManagement)
      for (const { name: user } of rootUsers(view)) yield* change(calls, { _tag: "RevokeRole", user, role })
      return {}
    })
  ),
  gateway.unary(method.roleList, (_, { users }) =>
    Effect.map(users.list(), (view) => ({
      roles: [...view.roles.map(({ name }) => name), ...rootUsers(view).length > 0 ? [root] : []].sort()
    }))),
  gateway.unary(
    method.roleGet,
    Effect.fnUntraced(function*({ role }, { users }) {
      const { isWhole, view } = yield* users.visible()
      if (role === root && isWhole) {
        return { perm: [{ permType: Permission_Type.READWRITE, key: Bytes.empty, rangeEnd: KeyBounds.zero }] }
      }
      const found = view.roles.find(({ name }) => name === role)
      if (found === undefined) return yield* Effect.fail(isWhole ? Errors.roleNotFound : Errors.denied)
      return {
        perm: found.permissions.map(({ end, key, kind }) => ({
          permType: kinds.indexOf(kind) as Permission_Type,
          key,
          rangeEnd: end
        }))
      }
    })
  )
]

const rootUsers = ({ users }: Admin.AccessView): Admin.AccessView["users"] =>
  users.filter(({ roles }) => roles.includes(root))

const hasKeys = ({ key, rangeEnd }: Permission): boolean =>
  key.length > 0 && (rangeEnd.length === 0 || KeyBounds.isZero(rangeEnd) || KeyBounds.compare(key, rangeEnd) < 0)

const change = ({ users }: Calls, wanted: Admin.AccessChange): Effect.Effect<Record<never, never>, Fault> =>
  Effect.as(users.change(wanted), {})

/** For the role `root` there is nothing to change, but the caller needs the right. */
const changeRole = (
  calls: Calls,
  wanted: Admin.AccessChange & { readonly role: string }
): Effect.Effect<Record<never, never>, Fault> =>
  wanted.role === root ? Effect.as(calls.users.list(), {}) : change(calls, wanted)
