/** Certificates, checked by Node's TLS and by OpenSSL. */
import { need } from "@dkv/testing/Programs"
import { assert, beforeEach, describe, it } from "@effect/vitest"
import { Effect, Exit } from "effect"
import { spawnSync } from "node:child_process"
import * as Crypto from "node:crypto"
import * as Fs from "node:fs"
import type { AddressInfo } from "node:net"
import * as Os from "node:os"
import * as Path from "node:path"
import * as Tls from "node:tls"
import * as Certificate from "../src/Certificate.ts"

const authority = Certificate.makeAuthority({ name: "an authority" })

/** Connects a client to a server that wants its certificate. Returns the name that the server has seen, or the fault. */
const shakeHands = (
  { client, clients, server, servers }: {
    readonly server: Certificate.Identity
    readonly client: Certificate.Identity
    /** The authorities that each side trusts for the other. */
    readonly servers: Certificate.Identity
    readonly clients: Certificate.Identity
  },
  host: string
): Effect.Effect<string> =>
  Effect.callback((resume) => {
    const end = (result: string): void => {
      connection?.destroy()
      listener.close()
      resume(Effect.succeed(result))
    }
    let connection: Tls.TLSSocket | undefined
    const listener = Tls.createServer(
      { cert: server.certificate, key: server.key, ca: clients.certificate, requestCert: true },
      (socket) => {
        socket.on("error", () => {})
        end(String(socket.getPeerCertificate().subject?.CN))
      }
    )
    listener.on("tlsClientError", (error) => end(`the server refuses: ${error.message}`))
    listener.listen(0, "127.0.0.1", () => {
      connection = Tls.connect({
        host: "127.0.0.1",
        port: (listener.address() as AddressInfo).port,
        cert: client.certificate,
        key: client.key,
        ca: servers.certificate,
        checkServerIdentity: (_, certificate) => Tls.checkServerIdentity(host, certificate)
      })
      connection.on("error", (error) => end(`the client refuses: ${error.message}`))
    })
  })

describe("a certificate", () => {
  it.live("is accepted by TLS for its hosts and its use, and refused for others", () =>
    Effect.gen(function*() {
      const servers = yield* authority
      const clients = yield* authority
      const hosts = ["dkv-0.internal", "10.0.0.1", "fd00::1:2", "::ffff:10.0.0.2", "*.shop.test"]
      const server = yield* Certificate.issue(servers, { name: "dkv-0", hosts, use: "server" })
      const client = yield* Certificate.issue(clients, { name: "Zoë", use: "client" })
      const parts = { servers, clients, server, client }
      for (const host of ["dkv-0.internal", "10.0.0.1", "fd00::1:2", "a.shop.test"]) {
        assert.strictEqual(yield* shakeHands(parts, host), "Zoë", host)
      }
      assert.match(yield* shakeHands(parts, "dkv-1.internal"), /^the client refuses: .*does not match/)
      const swapped = yield* Certificate.issue(clients, { name: "dkv-0", use: "server" })
      assert.match(yield* shakeHands({ ...parts, client: swapped }, "10.0.0.1"), /^the server refuses/)
      assert.match(yield* shakeHands({ ...parts, clients: servers }, "10.0.0.1"), /^the server refuses/)
    }))

  it.live("ends with its authority, whose key has to fit", () =>
    Effect.gen(function*() {
      const brief = yield* Certificate.makeAuthority({ name: "brief", lifetime: "1 day" })
      const { certificate, key } = yield* Certificate.issue(brief, { name: "a", use: "both" })
      const [own, its] = [certificate, brief.certificate].map((text) => new Crypto.X509Certificate(text))
      assert.strictEqual(own!.validTo, its!.validTo)
      assert.isTrue(own!.verify(its!.publicKey))
      const other = yield* authority
      for (const wrong of [{ certificate, key }, { ...brief, key }, { ...brief, key: "" }, other]) {
        const exit = yield* Effect.exit(Certificate.issue(wrong, { name: "b", use: "both" }))
        assert.strictEqual(Exit.isSuccess(exit), wrong === other)
      }
    }))

  it.live("is not made for names that none can have", () =>
    Effect.gen(function*() {
      const signer = yield* authority
      for (const name of ["", "n".repeat(65)]) {
        const { message } = yield* Effect.flip(Certificate.issue(signer, { name, use: "client" }))
        assert.include(message, "characters")
      }
      for (const host of ["", "a b", "10.0.0.1:2380", "http://a", "fe80::1%eth0", "é.test"]) {
        const { message } = yield* Effect.flip(Certificate.issue(signer, { name: "a", hosts: [host], use: "server" }))
        assert.strictEqual(message, `"${host}" is neither a host name nor an address`)
      }
    }))
})

const openssl = (directory: string, ...args: ReadonlyArray<string>): string => {
  const { status, stderr, stdout } = spawnSync("openssl", args, { cwd: directory, encoding: "utf8" })
  return status === 0 ? stdout : `${status} ${stderr}${stdout}`
}

describe("with OpenSSL, a certificate", () => {
  beforeEach((test) => need(test, "openssl"))

  const directory = Effect.acquireRelease(
    Effect.sync(() => Fs.mkdtempSync(Path.join(Os.tmpdir(), "dkv-tls-"))),
    (path) => Effect.sync(() => Fs.rmSync(path, { recursive: true }))
  )

  it.live("is valid by its strictest rules, whatever its authority was made with", () =>
    Effect.gen(function*() {
      const path = yield* directory
      const made = openssl(
        path,
        ..."req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 99 -subj /O=Shop/CN=Own".split(" "),
        ..."-addext keyUsage=critical,keyCertSign -keyout own.key -out own.pem".split(" ")
      )
      assert.strictEqual(made, "")
      const read = (name: string) => Fs.readFileSync(Path.join(path, name), "utf8")
      const authorities = [yield* authority, { certificate: read("own.pem"), key: read("own.key") }]
      for (const authority of authorities) {
        Fs.writeFileSync(Path.join(path, "ca.pem"), authority.certificate)
        const { certificate } = yield* Certificate.issue(authority, {
          name: "a",
          hosts: ["a.test", "::1"],
          use: "both"
        })
        Fs.writeFileSync(Path.join(path, "a.pem"), certificate)
        for (const purpose of ["sslserver", "sslclient"]) {
          for (const subject of ["-verify_hostname a.test", "-verify_ip ::1"]) {
            const check = `verify -x509_strict -CAfile ca.pem -purpose ${purpose} ${subject} a.pem`
            assert.strictEqual(openssl(path, ...check.split(" ")), "a.pem: OK\n")
          }
        }
        assert.include(openssl(path, ..."verify -CAfile ca.pem -verify_hostname b.test a.pem".split(" ")), "mismatch")
      }
    }).pipe(Effect.scoped))
})
