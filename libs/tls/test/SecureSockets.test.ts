/** Connections with TLS while their certificates change. */
import { assert, describe, it } from "@effect/vitest"
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { Effect, Exit } from "effect"
import { X509Certificate } from "node:crypto"
import * as Net from "node:net"
import * as Certificate from "../src/Certificate.ts"
import type { Identity } from "../src/Certificate.ts"
import * as Credentials from "../src/Credentials.ts"
import type { Files } from "../src/Credentials.ts"
import * as Der from "../src/Der.ts"
import * as RevocationList from "../src/RevocationList.ts"
import * as SecureSockets from "../src/SecureSockets.ts"
import type { TlsError } from "../src/TlsError.ts"
import { checkedUntil, directory, save } from "./files.ts"
import * as Foreign from "./foreign.ts"
import { closed, listen, messageOf, side, until } from "./sides.ts"

const whyNot = (connecting: ReturnType<SecureSockets.SecureSockets["connect"]>) =>
  Effect.map(Effect.flip(Effect.scoped(connecting)), messageOf)

describe("a connection with TLS", () => {
  it.live("is accepted from each side's authority only", () =>
    Effect.gen(function*() {
      const write = yield* directory
      const [ours, theirs] = [
        yield* Certificate.makeAuthority({ name: "a" }),
        yield* Certificate.makeAuthority({ name: "b" })
      ]
      const trustedCaFile = write("ca.pem", ours.certificate)
      const member = yield* Certificate.issue(ours, { name: "m", hosts: ["127.0.0.1"], use: "both" })
      const stranger = yield* Certificate.issue(theirs, { name: "m", hosts: ["127.0.0.1"], use: "both" })
      const inner = yield* side({ ...save(write, "member", member), trustedCaFile })
      const { accepted, port } = yield* listen(inner)
      const target = { host: "127.0.0.1", port }
      yield* inner.connect(target)
      const outer = yield* side({ ...save(write, "stranger", stranger), trustedCaFile })
      yield* outer.connect(target)
      const alone = yield* side({ trustedCaFile })
      yield* alone.connect(target)
      yield* until(() => accepted.length === 3)
      assert.isUndefined(accepted[0])
      assert.match(String(accepted[1]), /not from a trusted authority/)
      assert.isUndefined(accepted[2])
      const careful = yield* side({ trustedCaFile: write("other.pem", theirs.certificate) })
      assert.match(yield* whyNot(careful.connect(target)), /^its certificate is not from a trusted authority/)
      const wrongName = inner.connect({ host: "localhost", port, family: 4 })
      assert.match(yield* whyNot(wrongName), /^its certificate is for IP Address:127.0.0.1, not for localhost/)
    }))

  it.live("ends when its certificate is revoked, and others stay", () =>
    Effect.gen(function*() {
      const write = yield* directory
      const authority = yield* Certificate.makeAuthority({ name: "a" })
      const trustedCaFile = write("ca.pem", authority.certificate)
      const crlFile = write("crl.pem", yield* RevocationList.make(authority, []))
      const identity = (name: string) =>
        Effect.map(Certificate.issue(authority, { name, hosts: ["127.0.0.1"], use: "both" }), (made) => ({
          made,
          files: save(write, name, made)
        }))
      const [member, lost, kept] = yield* Effect.all([identity("member"), identity("lost"), identity("kept")])
      const { accepted, port } = yield* listen(yield* side({ ...member.files, trustedCaFile, crlFile }))
      const connect = ({ files }: typeof lost) =>
        Effect.flatMap(side({ ...files, trustedCaFile }), (side) => side.connect({ host: "127.0.0.1", port }))
      const [first, second] = [yield* connect(lost), yield* connect(kept)]
      yield* until(() => accepted.length === 2)
      const { serialNumber } = new X509Certificate(lost.made.certificate)
      write("crl.pem", yield* RevocationList.make(authority, [serialNumber]))
      yield* closed(first)
      assert.isFalse(second.destroyed)
      yield* connect(lost)
      yield* until(() => accepted.length === 3)
      assert.match(String(accepted[2]), /was revoked/)
    }), 20_000)

  it.live("uses new certificates as soon as they fit together", () =>
    Effect.gen(function*() {
      const write = yield* directory
      const authority = yield* Certificate.makeAuthority({ name: "a" })
      const trustedCaFile = write("ca.pem", authority.certificate)
      const issue = (name: string) => Certificate.issue(authority, { name, hosts: ["127.0.0.1"], use: "both" })
      const { port } = yield* listen(yield* side({ ...save(write, "member", yield* issue("old")), trustedCaFile }))
      const client = yield* side({ trustedCaFile })
      const nameOf = Effect.scoped(
        Effect.map(client.connect({ host: "127.0.0.1", port }), (socket) => socket.getPeerCertificate().subject.CN)
      )
      assert.strictEqual(yield* nameOf, "old")
      const next = yield* issue("new")
      write("member.pem", next.certificate)
      // Its key is still missing, so the old pair stays in use.
      yield* Effect.sleep(2500)
      assert.strictEqual(yield* nameOf, "old")
      write("member.key", next.key)
      yield* Effect.repeat(Effect.andThen(Effect.sleep(50), nameOf), { until: (name) => name === "new" })
    }), 20_000)

  it.live("tells why its handshake has failed", () =>
    Effect.gen(function*() {
      const write = yield* directory
      const sockets = yield* side(save(write, "a", yield* Certificate.makeAuthority({ name: "a" })))
      const error = yield* Effect.callback<TlsError, SecureSockets.Accepted>((resume) => {
        const server = Net.createServer((raw) => {
          server.close()
          resume(Effect.flip(sockets.accept(raw)))
        }).listen(0, "127.0.0.1", () => {
          const { port } = server.address() as Net.AddressInfo
          // A record of TLS whose content is none.
          Net.connect(port, "127.0.0.1").on("error", () => {}).write("\x16\x03\x01\x00\x05hello")
        })
      })
      assert.match(String(error.cause), /unexpected message/)
    }))

  it.live("tells what to do if the other side has no TLS", () =>
    Effect.gen(function*() {
      const client = yield* side({})
      /** Why the client does not connect to a server that sends these bytes, and closes the connection. */
      const whyNotTo = (answer: Uint8Array) =>
        Effect.gen(function*() {
          const server = yield* Effect.acquireRelease(
            Effect.callback<Net.Server>((resume) => {
              const server = Net.createServer((raw) => {
                raw.on("error", () => {}).once(
                  "data",
                  () => answer.length === 0 ? raw.resetAndDestroy() : raw.end(answer)
                )
              }).listen(0, "127.0.0.1", () => resume(Effect.succeed(server)))
            }),
            (server) => Effect.sync(() => server.close())
          )
          return yield* whyNot(client.connect({ host: "127.0.0.1", port: (server.address() as Net.AddressInfo).port }))
        })
      // The alert `handshake_failure`, which the port for clients sends.
      const alert = Uint8Array.of(0x15, 3, 1, 0, 2, 2, 40)
      for (const answer of [alert, Buffer.from("HTTP/1.1 400 Bad Request")]) {
        assert.match(yield* whyNotTo(answer), /^the other side does not use TLS on this port: connect without/)
      }
      assert.match(yield* whyNotTo(new Uint8Array()), /^the other side closed the connection during the TLS handshake/)
    }))

  it.live("checks names even if the environment turns off the checks of Node", () =>
    Effect.gen(function*() {
      const write = yield* directory
      const authority = yield* Certificate.makeAuthority({ name: "a" })
      const trustedCaFile = write("ca.pem", authority.certificate)
      const member = yield* Certificate.issue(authority, { name: "m", hosts: ["10.0.0.1"], use: "both" })
      const own = yield* side({ ...save(write, "m", member), trustedCaFile })
      const { port } = yield* listen(own)
      const name = "NODE_TLS_REJECT_UNAUTHORIZED"
      yield* Effect.acquireRelease(
        Effect.sync(() => void (process.env[name] = "0")),
        () => Effect.sync(() => void delete process.env[name])
      )
      assert.match(
        yield* whyNot(own.connect({ host: "127.0.0.1", port })),
        /^its certificate is for IP Address:10.0.0.1/
      )
    }))

  it.live("cannot begin with files that do not fit", () =>
    Effect.gen(function*() {
      const write = yield* directory
      const authority = yield* Certificate.makeAuthority({ name: "a" })
      const other = yield* Certificate.makeAuthority({ name: "b" })
      const trustedCaFile = write("ca.pem", authority.certificate)
      const files = save(write, "a", authority)
      const cases = [
        [
          { ...files, keyFile: write("b.key", other.key) },
          /^the key ".*b.key" does not belong to the certificate ".*a.pem"/
        ],
        [{ ...files, keyFile: "/nowhere" }, /^the key "\/nowhere" cannot be read/],
        [
          { trustedCaFile, crlFile: write("b.crl", yield* RevocationList.make(other, [])) },
          /is not signed by a trusted/
        ]
      ] as const
      for (const [wrong, message] of cases) {
        const exit = yield* Effect.exit(side(wrong))
        assert.match(Exit.isFailure(exit) ? String(exit.cause) : "", new RegExp(message.source.replace("^", "")))
      }
    }))
})

/** A root, an authority below it, and a certificate that this one has signed. */
const family = () => {
  const root = Foreign.make({ name: "root", isAuthority: true })
  const middle = Foreign.make({ name: "middle", isAuthority: true, issuer: root, serial: 7n })
  return { root, middle, leaf: Foreign.make({ name: "leaf", issuer: middle, serial: 8n }) }
}

describe("a certificate of an authority below the trusted one", () => {
  /** Why a side with these files refuses another one that accepts its connection, and one that dials it. */
  const faultsOf = Effect.fnUntraced(function*({ root }: ReturnType<typeof family>, own: Identity, files: Files) {
    const write = yield* directory
    const careful = yield* side({
      ...save(write, "careful", Foreign.make({ name: "careful", issuer: root })),
      ...files
    })
    const other = yield* side({ ...save(write, "own", own), trustedCaFile: write("root.pem", root.certificate) })
    const target = (port: number) => ({ host: "127.0.0.1", port })
    const { accepted, port } = yield* listen(careful)
    yield* other.connect(target(port))
    yield* until(() => accepted.length === 1)
    const dialled = careful.connect(target((yield* listen(other)).port))
    return [accepted[0], yield* Effect.match(dialled, { onFailure: messageOf, onSuccess: () => undefined })]
  }, Effect.scoped)

  it.live("is accepted on both sides, and refused once that authority is revoked", () =>
    Effect.gen(function*() {
      const write = yield* directory
      const all = family()
      const { leaf, middle, root } = all
      const meet = (files: Files) => faultsOf(all, Foreign.chain(leaf, middle), files)
      const trustedCaFile = write("root.pem", root.certificate)
      assert.deepStrictEqual(yield* meet({ trustedCaFile }), [undefined, undefined])
      const empty = write("empty.pem", yield* RevocationList.make(root, []))
      const revoked = write("revoked.pem", yield* RevocationList.make(root, ["07"]))
      // Without the certificate of the authority, there is nothing to look up in the list.
      for (const crlFile of [empty, revoked]) {
        for (const fault of yield* meet({ trustedCaFile, crlFile })) {
          assert.match(String(fault), /add this authority to the CA file/)
        }
      }
      const whole = { trustedCaFile: write("both.pem", root.certificate + middle.certificate) }
      assert.deepStrictEqual(yield* meet({ ...whole, crlFile: empty }), [undefined, undefined])
      for (const fault of yield* meet({ ...whole, crlFile: revoked })) assert.match(String(fault), /was revoked/)
    }))

  it.live("does not hide a revoked authority behind a forged one", () =>
    Effect.gen(function*() {
      const write = yield* directory
      const all = family()
      const { leaf, middle, root } = all
      const crlFile = write("revoked.pem", yield* RevocationList.make(root, ["07"]))
      const validity = Der.sequence(Der.time(0), Der.time(1000))
      const stranger = Foreign.make({ name: "root", isAuthority: true })
      for (const keys of [middle.keys, stranger.keys]) {
        // OpenSSL prefers an authority that has not expired, and does not use this one.
        const forged = Foreign.make({ name: "middle", isAuthority: true, issuer: stranger, keys, serial: 9n, validity })
        const own = Foreign.chain(leaf, forged, middle)
        for (const trusted of [root.certificate, root.certificate + middle.certificate]) {
          const files = { trustedCaFile: write("ca.pem", trusted), crlFile }
          for (const fault of yield* faultsOf(all, own, files)) assert.match(String(fault), /revoked/)
        }
      }
    }))

  it.effect("ends its connection when the trusted authority is removed, and not when one is added", () =>
    Effect.gen(function*() {
      const write = yield* directory
      const { leaf, middle, root } = family()
      const other = Foreign.make({ name: "other", isAuthority: true })
      const files = save(write, "own", Foreign.chain(leaf, middle))
      const trustedCaFile = write("ca.pem", root.certificate)
      const credentials = yield* Effect.provide(Credentials.make({ ...files, trustedCaFile }), NodeFileSystem.layer)
      const { port } = yield* listen(yield* SecureSockets.make(credentials, { asksForCertificate: true }))
      const client = yield* side({ ...files, trustedCaFile: write("root.pem", root.certificate) })
      const socket = yield* client.connect({ host: "127.0.0.1", port })
      socket.resume()
      const both = other.certificate + root.certificate
      write("ca.pem", both)
      yield* checkedUntil(() => credentials.current().ca === both)
      assert.isFalse(socket.destroyed)
      write("ca.pem", other.certificate)
      yield* checkedUntil(() => socket.destroyed)
    }))
})
