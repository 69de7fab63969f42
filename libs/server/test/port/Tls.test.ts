/** The client port with TLS: who gets through it, in each protocol. */
import { Hello } from "@dkv/protocol"
import { Limits } from "@dkv/server"
import type { PortSecurity } from "@dkv/server"
import { Certificate, RevocationList } from "@dkv/tls"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { X509Certificate } from "node:crypto"
import * as Fs from "node:fs"
import * as Os from "node:os"
import * as Path from "node:path"
import * as Tls from "node:tls"
import { breathing, dial, open, said, until, untilAlone } from "../Ports.ts"
import type { Peer, Port } from "../Ports.ts"

/** The files of a port, and clients whose certificates it accepts or not. They are valid by the clock of the machine. */
const certificates = TestClock.withLive(Effect.gen(function*() {
  const directory = yield* Effect.acquireRelease(
    Effect.sync(() => Fs.mkdtempSync(Path.join(Os.tmpdir(), "dkv-port-"))),
    (path) => Effect.sync(() => Fs.rmSync(path, { recursive: true }))
  )
  const write = (name: string, text: string) => {
    Fs.writeFileSync(Path.join(directory, name), text)
    return Path.join(directory, name)
  }
  const authority = yield* Certificate.makeAuthority({ name: "clients" })
  const stranger = yield* Certificate.makeAuthority({ name: "strangers" })
  const server = yield* Certificate.issue(authority, { name: "a", hosts: ["127.0.0.1"], use: "server" })
  const client = yield* Certificate.issue(authority, { name: "shop", use: "client" })
  const revoked = yield* Certificate.issue(authority, { name: "lost", use: "client" })
  const files = {
    certFile: write("server.pem", server.certificate),
    keyFile: write("server.key", server.key),
    trustedCaFile: write("ca.pem", authority.certificate),
    crlFile: write(
      "revoked.pem",
      yield* RevocationList.make(authority, [new X509Certificate(revoked.certificate).serialNumber])
    )
  }
  return {
    files,
    ca: authority.certificate,
    client,
    /** Each with what the client is told. */
    refused: [
      ["without a certificate", undefined, /accepts only clients with a certificate/],
      ["with one that was revoked", revoked, /its certificate was revoked/],
      [
        "with one of another authority",
        yield* Certificate.issue(stranger, { name: "shop", use: "client" }),
        /not from a trusted authority/
      ],
      ["with one for servers", server, /not valid for this use/]
    ] as const
  }
}))

/** Connects with TLS, as a client that the test controls. */
const dialTls = (port: Port, ca: string, identity: Certificate.Identity | undefined) =>
  Effect.acquireRelease(
    Effect.callback<Peer>((resume) => {
      const socket = Tls.connect({
        host: "127.0.0.1",
        port: port.addresses[0]!.port,
        ca,
        ...identity !== undefined && { cert: identity.certificate, key: identity.key }
      }, () => resume(Effect.succeed(peer)))
      const peer: Peer = { socket, received: Buffer.alloc(0), isClosed: false }
      socket.on("error", () => {})
      socket.on("close", () => void (peer.isClosed = true))
      socket.on("data", (data) => void (peer.received = Buffer.concat([peer.received, data])))
    }),
    ({ socket }) => Effect.sync(() => socket.destroy())
  )

/** What each kind of client sends first, and how it sees that it is served. */
const protocols = [
  ["batch", Hello.encodeClient("batch")],
  ["rpc", Hello.encodeClient("rpc")],
  ["watch", Hello.encodeClient("watch")],
  ["HTTP", Buffer.from("GET /version HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n")]
] as const

/** The record of a handshake that says it has 512 bytes, and the type of its first message. */
const halfRecord = Uint8Array.of(0x16, 3, 1, 2, 0, 1)

const isServed = (name: string, peer: Peer): boolean =>
  name === "HTTP"
    ? said(peer).startsWith("HTTP/1.1 200")
    : Hello.decodeServer(peer.received, name as Hello.Kind)?.verdict._tag === "Accepted"

const openWith = (tls: PortSecurity.Options) => open({ tls })

describe("the client port with TLS", () => {
  it.effect("GHSA-3wh4-j44w-pg92: asks for a certificate in every protocol", () =>
    Effect.gen(function*() {
      const { ca, client, files, refused } = yield* certificates
      const port = yield* openWith(files)
      for (const [name, bytes] of protocols) {
        // This port has no gateway for watches.
        if (name !== "watch") {
          const peer = yield* dialTls(port, ca, client)
          peer.socket.write(bytes)
          yield* until(() => isServed(name, peer))
        }
        for (const [what, identity, reason] of refused) {
          const peer = yield* dialTls(port, ca, identity)
          peer.socket.write(bytes)
          yield* until(() => peer.isClosed)
          assert.match(said(peer), reason, `${name} ${what}`)
          assert.isFalse(isServed(name, peer), `${name} ${what}`)
        }
      }
    }).pipe(Effect.scoped))

  it.effect("refuses plain connections, unless it is told to accept them", () =>
    Effect.gen(function*() {
      const { files } = yield* certificates
      const strict = yield* openWith(files)
      const moving = yield* openWith({ ...files, mode: "accept" })
      for (const [name, bytes] of protocols) {
        const refused = yield* dial(strict)
        refused.socket.write(bytes)
        yield* until(() => refused.isClosed)
        assert.match(said(refused), /accepts only TLS connections/, name)
        if (name === "watch") continue
        const peer = yield* dial(moving)
        peer.socket.write(bytes)
        yield* until(() => isServed(name, peer))
      }
    }).pipe(Effect.scoped))

  it.effect("serves clients without a certificate if it may, but none with a wrong one", () =>
    Effect.gen(function*() {
      const { ca, files, refused } = yield* certificates
      const port = yield* openWith({ ...files, clientCert: "optional" })
      const [name, bytes] = protocols[0]
      for (const [, identity] of refused) {
        const peer = yield* dialTls(port, ca, identity)
        peer.socket.write(bytes)
        yield* until(() => isServed(name, peer) || peer.isClosed)
        assert.strictEqual(isServed(name, peer), identity === undefined)
      }
    }).pipe(Effect.scoped))

  it.effect("ends a handshake that does not go on (GHSA-6vch-q96h-7gc3)", () =>
    Effect.gen(function*() {
      const { ca, client, files } = yield* certificates
      const port = yield* openWith(files)
      const half = yield* dial(port)
      half.socket.write(halfRecord)
      const silent = yield* dialTls(port, ca, client)
      yield* breathing
      assert.strictEqual(yield* port.connections, 2)
      yield* untilAlone(port, 12_000)
      yield* until(() => half.isClosed && silent.isClosed)
    }).pipe(Effect.scoped))

  it.effect("gives a handshake and the first request one time limit together", () =>
    Effect.gen(function*() {
      const port = yield* openWith((yield* certificates).files)
      const slow = yield* dial(port)
      yield* breathing
      yield* TestClock.adjust(Limits.handshakeMillis - 500)
      slow.socket.write(halfRecord)
      yield* breathing
      assert.isFalse(slow.isClosed)
      yield* TestClock.adjust(500)
      yield* until(() => slow.isClosed)
    }).pipe(Effect.scoped))

  it.effect("closes connections without a handshake to serve a client with a certificate", () =>
    Effect.gen(function*() {
      const { ca, client, files } = yield* certificates
      const port = yield* open({ tls: files, connectionsMax: 2 })
      const strangers = [yield* dial(port), yield* dial(port)]
      for (const { socket } of strangers) socket.write(halfRecord)
      while ((yield* port.connections) < 2) yield* breathing
      yield* TestClock.adjust(Limits.silentMillisMin)
      const peer = yield* dialTls(port, ca, client)
      const [name, bytes] = protocols[0]
      peer.socket.write(bytes)
      yield* until(() => isServed(name, peer))
      assert.isTrue(strangers[0]!.isClosed)
    }).pipe(Effect.scoped))
})
