/** Whom the ports of a real member admit. */
// @effect-diagnostics processEnv:off processEnvInEffect:off
import { Client } from "@dkv/client"
import { DkvNode } from "@dkv/member/node"
import * as FreePorts from "@dkv/testing/FreePorts"
import { type Version, webOf } from "@dkv/testing/Web"
import { UserToken } from "@dkv/tls/internal"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Fiber, Layer, Option, Stream } from "effect"
import * as Fs from "node:fs"
import * as Os from "node:os"
import * as Path from "node:path"

const temporary = Effect.acquireRelease(
  Effect.sync(() => Fs.mkdtempSync(Path.join(Os.tmpdir(), "dkv-closed-"))),
  (path) => Effect.sync(() => Fs.rmSync(path, { recursive: true, force: true }))
)

/** This process is the system user with this token, or one without a token. */
const actAs = Effect.fnUntraced(function*(token: UserToken.UserToken | undefined) {
  const before = process.env[UserToken.variable] ?? ""
  const path = Path.join(yield* temporary, "token")
  if (token !== undefined) Fs.writeFileSync(path, token.text)
  process.env[UserToken.variable] = path
  yield* Effect.addFinalizer(() => Effect.sync(() => process.env[UserToken.variable] = before))
})

/** One port for members and clients, as `serve` has it. */
const start = Effect.fnUntraced(function*(options: Partial<DkvNode.Options> & { token?: UserToken.UserToken }) {
  const address = `127.0.0.1:${yield* FreePorts.one}`
  const listen = { listenPeerAddress: address, listenClientAddress: address }
  const context = yield* Layer.build(
    DkvNode.layer({ name: "a", dataDirectory: yield* temporary, ...listen, ...options })
  )
  const own = Context.get(context, Client.Client)
  yield* own.put("card", "secret")
  return { address, own }
})

const connect = (address: string, options: Client.Options = {}) =>
  Effect.map(
    Layer.build(Client.layer({ endpoints: [address], timeout: 60_000, ...options })),
    Context.get(Client.Client)
  )

const read = (...given: Parameters<typeof connect>) =>
  Effect.scoped(Effect.flatMap(connect(...given), (client) => client.getString("card")))

const statusOf = Effect.fnUntraced(function*(address: string, version: Version = "1.1") {
  const web = yield* webOf(address, version)
  return (line: string, headers?: Record<string, string>) => Effect.promise(() => web.status(line, undefined, headers))
})

const secret = Option.some("secret")

const ann = { user: "ann", password: "a long password" }

/** Authorization is on, and ann may read the key `public`. This process lacks the token. */
const withUsers = Effect.gen(function*() {
  const token = UserToken.random()
  const { address, own } = yield* start({ token })
  yield* actAs(undefined)
  for (const user of ["root", "ann"]) yield* own.changeAccess({ _tag: "AddUser", user, password: ann.password })
  const permission = { kind: "read", key: Buffer.from("public"), end: new Uint8Array() } as const
  yield* own.changeAccess({ _tag: "AddRole", role: "reader" })
  yield* own.changeAccess({ _tag: "GrantPermission", role: "reader", permission })
  yield* own.changeAccess({ _tag: "GrantRole", user: "ann", role: "reader" })
  yield* own.changeAccess({ _tag: "GrantRole", user: "root", role: "root" })
  yield* own.changeAccess({ _tag: "Enable" })
  return { address, own, token }
})

describe("a port with the token of a system user", () => {
  it.live("admits the native clients of that user, and refuses all others with the cause", () =>
    Effect.gen(function*() {
      const token = UserToken.random()
      const { address } = yield* start({ token })
      yield* actAs(token)
      assert.deepStrictEqual(yield* read(address), secret)
      for (
        const [other, cause] of [[UserToken.random(), "admits only the system user"], [undefined, "ENOENT"]] as const
      ) {
        yield* actAs(other)
        for (const login of [undefined, { user: "root", password: "any" }, { token: new Uint8Array(32) }]) {
          assert.include((yield* Effect.flip(read(address, login && { login }))).message, cause)
        }
        assert.deepStrictEqual(yield* read(address, { login: { token: Buffer.from(token.text, "hex") } }), secret)
      }
    }).pipe(Effect.scoped))

  it.live.each(["1.1", "2"] as const)(
    "shows no data over HTTP/%s without it, but answers probes",
    (version) =>
      Effect.gen(function*() {
        const token = UserToken.random()
        const { address } = yield* start({ token })
        const status = yield* statusOf(address, version)
        const bearer = (text: string) => ({ authorization: `Bearer ${text}` })
        const link = (port: number) => UserToken.proofOf(token, "link", port).toString("hex")
        const port = Number(address.split(":")[1])
        for (const line of [
          "GET /v1/kv/card",
          "GET /v1/backup",
          "POST /v3/kv/range",
          "GET /key/card",
          "GET /ui/../key/card"
        ]) {
          assert.strictEqual(yield* status(line), 401, line)
        }
        for (const text of [UserToken.random().text, link(port + 1)]) {
          assert.strictEqual(yield* status("GET /v1/kv/card", bearer(text)), 401)
        }
        for (const text of [token.text, link(port)]) {
          assert.strictEqual(yield* status("GET /v1/kv/card", bearer(text)), 200)
        }
        // A proxy may send the requests of several users over one connection.
        assert.strictEqual(yield* status("GET /v1/kv/card"), 401)
        for (const path of ["readyz", "openapi.json"]) assert.strictEqual(yield* status(`GET /${path}`), 200)
        assert.strictEqual(yield* status("GET /v1/kv/card", { "dkv-token": token.text }), 200)
      }).pipe(Effect.scoped)
  )

  it.live("admits a login while authorization is on, and shuts its connections out afterwards", () =>
    Effect.gen(function*() {
      const { address, own } = yield* start({ token: UserToken.random() })
      yield* actAs(undefined)
      yield* own.changeAccess({ _tag: "AddUser", user: "root", password: "a long password" })
      yield* own.changeAccess({ _tag: "GrantRole", user: "root", role: "root" })
      yield* own.changeAccess({ _tag: "Enable" })
      const root = yield* connect(address, { login: { user: "root", password: "a long password" } })
      const stranger = yield* connect(address)
      assert.deepStrictEqual(yield* root.getString("card"), secret)
      assert.isTrue(yield* Effect.isFailure(stranger.getString("card")))
      yield* own.changeAccess({ _tag: "Disable" })
      assert.include((yield* Effect.flip(stranger.getString("card"))).message, "admits only the system user")
      assert.isTrue(yield* Effect.isFailure(stranger.put("card", "changed")))
      assert.isTrue(yield* Effect.isFailure(stranger.changeAccess({ _tag: "AddUser", user: "eve", password: "" })))
    }).pipe(Effect.scoped))
})

describe("when authorization is turned off at a port that has admitted a client only for its login", () => {
  it.live("a user who has logged in gets no further rights", () =>
    Effect.gen(function*() {
      const { address, own } = yield* withUsers
      const client = yield* connect(address, { login: ann })
      assert.isTrue(yield* Effect.isFailure(client.getString("card")))
      yield* own.changeAccess({ _tag: "Disable" })
      assert.include((yield* Effect.flip(client.getString("card"))).message, "admits only the system user")
      assert.isTrue(yield* Effect.isFailure(client.put("card", "changed")))
    }).pipe(Effect.scoped))

  it.live("its watches end, but not those of the system user", () =>
    Effect.gen(function*() {
      const { address, own, token } = yield* withUsers
      const web = yield* webOf(address, "1.1", { authorization: `Basic ${btoa(`${ann.user}:${ann.password}`)}` })
      const open = Effect.fnUntraced(function*(headers?: Record<string, string>) {
        const next = Effect.promise(yield* Effect.promise(() => web.watch("key=public", headers)))
        return yield* Effect.as(next, Effect.map(next, (event) => JSON.stringify([event])))
      })
      const ofLogin = yield* open()
      const ofOwner = yield* open({ "dkv-token": token.text })
      yield* own.changeAccess({ _tag: "Disable" })
      yield* own.put("public", "later")
      assert.notInclude(yield* ofLogin, "later")
      assert.include(yield* ofOwner, "later")
    }).pipe(Effect.scoped))

  it.live("a client of the system user goes on with its token", () =>
    Effect.gen(function*() {
      const { address, token } = yield* withUsers
      yield* actAs(token)
      const client = yield* connect(address, { login: { ...ann, user: "root" } })
      const changed = yield* Effect.forkChild(
        Stream.runDrain(Stream.takeUntil(client.follow({ key: "public" }), (keys) => keys.has("public")))
      )
      yield* client.put("card", "before")
      yield* client.changeAccess({ _tag: "Disable" })
      yield* client.put("public", "later")
      yield* Fiber.join(changed)
      yield* client.changeAccess({ _tag: "Enable" })
    }).pipe(Effect.scoped))
})

it.live("a plain port on loopback answers only to its own names, whatever the request says of itself", () =>
  Effect.gen(function*() {
    const status = yield* statusOf((yield* start({ allowOrigins: ["http://dkv.example.org"] })).address)
    const by = (host: string) => status("GET /v1/kv/card", { host, "user-agent": "curl" })
    assert.strictEqual(yield* by("evil.example.org:3000"), 403)
    for (const host of ["localhost:3000", "[::1]", "dkv.example.org"]) assert.strictEqual(yield* by(host), 200)
  }).pipe(Effect.scoped))

it.live("a member refuses to listen for other machines in plain text, before it listens", () =>
  Effect.gen(function*() {
    const error = yield* Effect.flip(start({ listenClientAddress: "192.0.2.1:3000" }))
    assert.include(error.message, "clients on 192.0.2.1:3000 could read and change all data")
  }).pipe(Effect.scoped))
