/** A browser sends a CORS preflight without its certificate. Such a connection can do nothing else. */
import { Hello } from "@dkv/protocol"
import { Limits } from "@dkv/server"
import { Certificate } from "@dkv/tls"
import { assert, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { once } from "node:events"
import * as Fs from "node:fs"
import * as Http2 from "node:http2"
import * as Os from "node:os"
import * as Path from "node:path"
import { text } from "node:stream/consumers"
import * as Tls from "node:tls"
import { breathing, until, untilAlone } from "../Ports.ts"
import { webOf } from "@dkv/testing/Web"
import { portOver } from "../HttpPorts.ts"

const origin = "https://app.example"
const preflight = (from = origin) =>
  `OPTIONS /v1/kv/a HTTP/1.1\r\nhost: a\r\norigin: ${from}\r\naccess-control-request-method: PUT\r\n\r\n`
const remove = `DELETE /v1/kv/a HTTP/1.1\r\nhost: a\r\norigin: ${origin}\r\nconnection: close\r\n\r\n`

const secured = Effect.fnUntraced(function*(connectionsMax: number = Limits.connectionsMax) {
  const directory = yield* Effect.acquireRelease(
    Effect.sync(() => Fs.mkdtempSync(Path.join(Os.tmpdir(), "dkv-preflight-"))),
    (path) => Effect.sync(() => Fs.rmSync(path, { recursive: true }))
  )
  const write = (name: string, text: string) => {
    Fs.writeFileSync(Path.join(directory, name), text)
    return Path.join(directory, name)
  }
  const authority = yield* TestClock.withLive(Certificate.makeAuthority({ name: "clients" }))
  const issue = (use: "server" | "client") =>
    TestClock.withLive(Certificate.issue(authority, { name: "a", hosts: ["127.0.0.1"], use }))
  const [server, client] = [yield* issue("server"), yield* issue("client")]
  const writes: Array<unknown> = []
  const { address, port } = yield* portOver({
    connectionsMax,
    origins: [origin],
    kv: {
      write: (ops) => Effect.sync(() => writes.push(...ops) > 0 ? [{ _tag: "Delete", revision: 2, deleted: 1 }] : [])
    },
    tls: {
      certFile: write("server.pem", server.certificate),
      keyFile: write("server.key", server.key),
      trustedCaFile: write("ca.pem", authority.certificate)
    }
  })
  const ca = authority.certificate
  /** Returns all that arrives until the connection ends. */
  const send = (bytes: string | Uint8Array, identity?: Certificate.Identity): Promise<string> => {
    const own = identity && { cert: identity.certificate, key: identity.key }
    const socket = Tls.connect({ ...port.addresses[0]!, ca, ...own }).on("error", () => {})
    let received = ""
    socket.on("data", (data) => received += data).write(bytes)
    return new Promise((resolve) => socket.once("close", () => resolve(received)))
  }
  return { address, ca, client, port, send, server, writes }
})

it.effect("on HTTP/1.1, only the preflight of an allowed site is answered without a certificate", () =>
  Effect.gen(function*() {
    const { client, send, server, writes } = yield* secured()
    yield* Effect.promise(async () => {
      assert.match(await send(preflight()), /^HTTP\/1.1 204 .*allow-origin: https:\/\/app.example.*credentials: true/s)
      assert.match(await send(preflight("https://other.example")), /^HTTP\/1.1 403 (?!.*access-control)/s)
      assert.match(await send(preflight(), server), /^HTTP\/1.1 403 .*not valid for this use/s)
      assert.match(await send(remove), /^HTTP\/1.1 403 .*allow-origin.*only clients with a certificate/s)
      assert.match(await send("GET /version HTTP/1.1\r\nhost: a\r\n\r\n"), /^HTTP\/1.1 403 /)
      assert.notMatch(await send(preflight() + remove), / 200 /)
      assert.match(await send(Hello.encodeClient("batch")), /only clients with a certificate/)
      assert.isEmpty(writes)
      assert.match(await send(remove, client), /^HTTP\/1.1 200 /)
    })
  }))

it.effect("on HTTP/2, the connection of a preflight serves no other request, and ends soon", () =>
  Effect.gen(function*() {
    const { address, ca, port, writes } = yield* secured()
    const session = Http2.connect(`https://${address}`, { ca }).on("error", () => {})
    yield* Effect.addFinalizer(() => Effect.sync(() => session.destroy()))
    const ask = (method: string, path: string, more = {}) =>
      Effect.promise(async () => {
        const stream = session.request({ ":method": method, ":path": path, origin, ...more }).end()
        return { ...(await once(stream, "response"))[0], body: await text(stream) }
      })
    expect(yield* ask("OPTIONS", "/v1/kv/a")).toMatchObject({ ":status": 204, "access-control-allow-origin": origin })
    for (const [method, path] of [["DELETE", "/v1/kv/a"], ["GET", "/docs"], ["GET", "/health"]] as const) {
      expect(yield* ask(method, path)).toMatchObject({ ":status": 403, body: expect.stringMatching(/certificate/) })
    }
    expect(yield* ask("POST", "/dkv.v1.DkvAPI/Delete", { "content-type": "application/grpc" }))
      .toMatchObject({ "grpc-status": "7" })
    assert.isEmpty(writes)
    yield* untilAlone(port, Limits.refusalMillis + 2 * Limits.lingerMillis)
  }))

it.effect("unfinished preflights give their slots to a client with a certificate, and end soon", () =>
  Effect.gen(function*() {
    const { client, port, send } = yield* secured(2)
    let ended = 0
    for (let count = 0; count < 2; count++) void send(preflight().slice(0, -2)).then(() => ended++)
    while ((yield* port.connections) < 2) yield* breathing
    yield* breathing
    yield* TestClock.adjust(Limits.silentMillisMin)
    assert.match(yield* Effect.promise(() => send(remove, client)), /^HTTP\/1.1 200 /)
    yield* until(() => ended === 1)
    yield* untilAlone(port, Limits.refusalMillis + 2 * Limits.lingerMillis)
  }))

it.live("a browser is not asked for a password while all sites are allowed", () =>
  Effect.gen(function*() {
    const denied = { _tag: "Invalid", reason: "PermissionDenied", message: "log in" } as const
    const { address } = yield* portOver({ origins: ["*"], kv: { read: () => Effect.succeed([denied]) } })
    const { ask } = yield* webOf(address)
    const offered = (headers: Record<string, string>) =>
      Effect.promise(async () => (await ask("GET /v1/kv/a", "", headers)).headers["www-authenticate"])
    assert.match(yield* offered({}), /^Basic/)
    for (const headers of [{ origin }, { "sec-fetch-site": "none" }]) {
      assert.strictEqual(yield* offered(headers), `Bearer realm="dkv"`)
    }
  }))
