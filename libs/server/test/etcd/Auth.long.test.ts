import { Auth, Cluster, KV, Lease, Lock, Maintenance } from "@dkv/protocol/internal/etcd"
import { webOf } from "@dkv/testing/Web"
import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { bytes, errorOf, member } from "./Clients.ts"

const { method } = Auth
const denied = "PermissionDenied etcdserver: permission denied"
const own = { key: bytes("app/"), rangeEnd: bytes("app0") }

/** Authorization is on. `app` may read and write below `app/`. */
const secured = Effect.gen(function*() {
  const client = yield* member
  const { unary } = client
  yield* unary(method.userAdd, { name: "root", password: "root" })
  yield* unary(method.userAdd, { name: "app", password: "app" })
  for (const name of ["root", "app"]) {
    yield* unary(method.roleAdd, { name })
    yield* unary(method.userGrantRole, { user: name, role: name })
  }
  yield* unary(method.roleGrantPermission, { name: "app", perm: { permType: 2, ...own } })
  yield* unary(method.authEnable, {})
  const logIn = (name: string, password = name) =>
    Effect.map(unary(method.authenticate, { name, password }), ({ token }) => ({ metadata: { token } }))
  return { ...client, logIn, root: yield* logIn("root"), app: yield* logIn("app") }
})

it.live("each kind of caller gets the error of etcd, and sees only its own user", () =>
  Effect.gen(function*() {
    const { app, logIn, put, root, unary } = yield* secured
    yield* put("app/k", "", app)
    assert.strictEqual(yield* errorOf(put("other", "", app)), denied)
    assert.strictEqual(yield* errorOf(put("app/k")), "InvalidArgument etcdserver: user name is empty")
    assert.include(yield* errorOf(unary(Maintenance.method.status, {})), "user name is empty")
    for (const token of ["0".repeat(64), "abc.12"]) {
      const error = yield* errorOf(put("app/k", "", { metadata: { token } }))
      assert.strictEqual(error, "Unauthenticated etcdserver: invalid auth token")
    }
    for (const name of ["app", "nobody", ""]) {
      assert.include(yield* errorOf(logIn(name, "wrong")), "authentication failed")
    }
    assert.deepStrictEqual((yield* unary(method.userGet, { name: "app" }, app)).roles, ["app"])
    assert.lengthOf((yield* unary(method.roleGet, { role: "app" }, app)).perm, 1)
    for (const name of ["root", "nobody"]) {
      assert.strictEqual(yield* errorOf(unary(method.userGet, { name }, app)), denied)
      assert.strictEqual(yield* errorOf(unary(method.roleGet, { role: name }, app)), denied)
      assert.strictEqual(yield* errorOf(unary(method.roleAdd, { name }, app)), denied)
    }
    const [open, whole] = yield* Effect.forEach([undefined, root], (as) => unary(Cluster.method.memberList, {}, as))
    assert.deepStrictEqual(open!.members, whole!.members.map((member) => ({ ...member, peerURLs: [] })))
    assert.lengthOf(whole!.members[0]!.peerURLs, 1)
  }))

it.live("the header token is a login only on the etcd API", () =>
  Effect.gen(function*() {
    const { address, root } = yield* secured
    const web = yield* webOf(address)
    const headers = { authorization: `Bearer ${root.metadata.token}`, token: "of a proxy" }
    assert.strictEqual((yield* Effect.promise(() => web.ask("GET /v1/members", undefined, headers))).status, 200)
  }))

it.live("logins share a token, which a new password ends", () =>
  Effect.gen(function*() {
    const { app, logIn, put, root, unary } = yield* secured
    assert.deepStrictEqual(yield* logIn("app"), app)
    yield* unary(method.userChangePassword, { name: "app", password: "new" }, root)
    assert.include(yield* errorOf(put("app/k", "", app)), "invalid auth token")
    assert.include(yield* errorOf(logIn("app")), "authentication failed")
    yield* put("app/k", "", yield* logIn("app", "new"))
  }))

it.live("a watcher outlasts its token, but not its password", () =>
  Effect.gen(function*() {
    const { address, app, put, root, unary, watch } = yield* secured
    const { ask, next } = yield* watch(app)
    const reasonFor = (range: object) => Effect.map(ask("createRequest", range), ({ cancelReason }) => cancelReason)
    assert.strictEqual(yield* reasonFor(own), "")
    assert.strictEqual(
      yield* reasonFor({ key: bytes("other") }),
      "rpc error: code = PermissionDenied desc = etcdserver: permission denied"
    )
    const web = yield* webOf(address)
    yield* Effect.promise(() => web.ok("POST /v1/logout", {}, { authorization: `Bearer ${app.metadata.token}` }))
    assert.include(yield* errorOf(unary(KV.method.range, own, app)), "invalid auth token")
    assert.strictEqual(yield* reasonFor(own), "rpc error: code = Unauthenticated desc = etcdserver: invalid auth token")
    yield* put("app/k", "", root)
    assert.lengthOf((yield* next).events, 1)
    yield* unary(method.userChangePassword, { name: "app", password: "new" }, root)
    yield* put("app/k", "", root)
    assert.deepInclude(yield* next, { canceled: true, events: [] })
  }))

it.live("the first call with a token on a connection ends when it is cancelled", () =>
  Effect.gen(function*() {
    const { app, root, unary } = yield* secured
    for (const ID of [1n, 2n]) yield* unary(Lease.method.leaseGrant, { ID, TTL: 600n }, root)
    const untilQueued = (rivals: bigint) =>
      Effect.repeat(unary(KV.method.range, own, root), { until: ({ count }) => count === rivals })
    const name = bytes("app/job")
    yield* unary(Lock.method.lock, { name, lease: 1n }, root)
    const waiting = yield* Effect.forkChild(unary(Lock.method.lock, { name, lease: 2n }, app))
    yield* untilQueued(2n)
    yield* Fiber.interrupt(waiting)
    yield* untilQueued(1n)
  }))

it.live("a caller without a login turns authorization on only if root can log in", () =>
  Effect.gen(function*() {
    const { unary } = yield* member
    const enable = errorOf(unary(method.authEnable, {}))
    assert.include(yield* enable, "root user does not exist")
    yield* unary(method.userAdd, { name: "root", options: { noPassword: true } })
    assert.include(yield* enable, "root user does not have root role")
    yield* unary(method.userGrantRole, { user: "root", role: "root" })
    assert.include(yield* enable, "you could change nothing any more")
    assert.include(yield* errorOf(unary(method.authenticate, { name: "root" })), "authentication is not enabled")
  }))
