/** Who is trusted under the authorities of a company. `openssl` makes the certificates. */
import { need } from "@dkv/testing/Programs"
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { assert, beforeEach, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import * as Tls from "node:tls"
import * as Credentials from "../src/Credentials.ts"
import type { Files } from "../src/Credentials.ts"
import * as Der from "../src/Der.ts"
import * as SecureSockets from "../src/SecureSockets.ts"
import { checkedUntil, logging, save } from "./files.ts"
import * as Foreign from "./foreign.ts"
import { company } from "./openssl.ts"
import { listen, messageOf, side, until } from "./sides.ts"

beforeEach((test) => need(test, "openssl"))

/** A root with one authority for members and one for web servers. */
const family = Effect.map(company, (tools) => {
  const root = tools.authority("root")
  const [members, web] = [tools.authority("members", { by: root }), tools.authority("web", { by: root })]
  const [db1, db2, www] = [tools.server("db1", members), tools.server("db2", members), tools.server("www", web)]
  const stranger = { keyFile: www.keyFile, certFile: tools.bundle(www, web, root) }
  return { ...tools, root, members, web, db1, db2, www, stranger }
})

const read = (files: Files) => Effect.provide(Credentials.read(files), NodeFileSystem.layer)

/** Why `own` refuses `other`: when it accepts, when it dials, and when it dials with `dialOptions`. */
const faultsOf = Effect.fnUntraced(function*(own: Files, other: Files) {
  const [careful, second] = [yield* side(own), yield* side(other)]
  const { accepted, port } = yield* listen(careful)
  const host = "127.0.0.1"
  const { cert, key } = yield* read(other)
  const client = Tls.connect({ host, port, cert, key, rejectUnauthorized: false }).on("error", () => {})
  yield* until(() => accepted.length === 1)
  client.destroy()
  const target = { host, port: (yield* listen(second)).port }
  const dialled = yield* Effect.match(careful.connect(target), { onFailure: messageOf, onSuccess: () => undefined })
  const options = SecureSockets.dialOptions(yield* read(own))
  const direct = yield* Effect.callback<string | undefined>((resume) => {
    const socket = Tls.connect({ ...target, ...options }, () => {
      socket.destroy()
      resume(Effect.succeed(undefined))
    }).on("error", ({ message }: Error) => resume(Effect.succeed(message)))
  })
  return [accepted[0], dialled, direct]
}, Effect.scoped)

const accepts = (own: Files, other: Files) =>
  Effect.map(faultsOf(own, other), (faults) => assert.deepStrictEqual(faults, [undefined, undefined, undefined]))

const refuses = (own: Files, other: Files, reason: RegExp) =>
  Effect.map(faultsOf(own, other), (faults) => faults.forEach((fault) => assert.match(fault ?? "accepted", reason)))

const untrusted = /not from a trusted authority|self-signed certificate in/

/** The warnings at the start of a member. */
const warningsOf = (files: Files) =>
  logging((lines) => Effect.map(Credentials.make(files, "both"), () => lines.join("\n"))).pipe(
    Effect.scoped,
    Effect.provide(NodeFileSystem.layer)
  )

describe("an intermediate authority alone in the CA file", () => {
  it.live("admits its own certificates, and no others under the same root", () =>
    Effect.gen(function*() {
      const { bundle, db1, db2, members, root, server, stranger } = yield* family
      const own = { ...db1, trustedCaFile: members.certFile }
      yield* accepts(own, db2)
      yield* accepts(own, { ...db2, certFile: bundle(db2, members, root) })
      yield* refuses(own, stranger, untrusted)
      const direct = server("direct", root)
      yield* refuses(own, { ...direct, certFile: bundle(direct, root) }, untrusted)
      assert.strictEqual(yield* warningsOf(own), "")
    }))

  it.live("revokes with its own list, and explains a list of the root", () =>
    Effect.gen(function*() {
      const { authority, bundle, db1, db2, list, members, root, server, write } = yield* family
      const own = { ...db1, trustedCaFile: members.certFile, crlFile: write("crl", list(members, [db2])) }
      yield* accepts(own, db1)
      yield* refuses(own, db2, /was revoked/)
      const below = authority("below", { by: members })
      const deep = server("deep", below)
      yield* refuses(own, { ...deep, certFile: bundle(deep, below) }, /add this authority to the CA file/)
      write("crl", list(members, []) + list(root, [members]))
      assert.match((yield* Effect.flip(read(own))).message, /has a list of the authority above "CN=members"/)
      yield* refuses({ ...own, trustedCaFile: bundle(members, root) }, db2, /was revoked/)
    }))

  it.live("admits nothing after its end, or for a use that it excludes", () =>
    Effect.gen(function*() {
      const { authority, db1, root, server, write } = yield* family
      const issuer = Foreign.make({ name: "root", isAuthority: true })
      const validity = Der.sequence(Der.time(0), Der.time(1000))
      const ended = Foreign.make({ name: "ended", isAuthority: true, issuer, validity })
      const late = save(write, "late", Foreign.make({ name: "late", issuer: ended }))
      yield* refuses({ ...db1, trustedCaFile: write("ended.pem", ended.certificate) }, late, /has expired/)
      const mail = authority("mail", { by: root, extensions: ["extendedKeyUsage=emailProtection"] })
      yield* refuses({ ...db1, trustedCaFile: mail.certFile }, server("a", mail), /not valid for this use|purpose/)
    }))

  it.effect("can replace the root while a member runs, which ends only the connections of others", () =>
    Effect.gen(function*() {
      const { bundle, db1, db2, members, root, stranger, write } = yield* family
      yield* TestClock.setTime(Date.now())
      const trustedCaFile = write("ca.pem", root.certificate)
      const credentials = yield* Credentials.make({ ...db1, certFile: bundle(db1, members), trustedCaFile }, "both")
      const { accepted, port } = yield* listen(yield* SecureSockets.make(credentials, { asksForCertificate: true }))
      const connect = Effect.fnUntraced(function*(files: Files) {
        const count = accepted.length
        const other = yield* side({ ...files, trustedCaFile: root.certFile })
        const socket = yield* other.connect({ host: "127.0.0.1", port })
        yield* TestClock.withLive(until(() => accepted.length > count))
        return socket.resume()
      })
      const [kept, ended] = [yield* connect({ ...db2, certFile: bundle(db2, members) }), yield* connect(stranger)]
      write("ca.pem", members.certificate)
      yield* checkedUntil(() => ended.destroyed)
      yield* connect(db2)
      yield* connect(stranger)
      assert.isFalse(kept.destroyed)
      assert.deepStrictEqual(accepted.map((fault) => fault === undefined), [true, true, true, false])
    }).pipe(Effect.provide(NodeFileSystem.layer)))
})

describe("a root in the CA file", () => {
  it.live("still limits the intermediate authority beside it", () =>
    Effect.gen(function*() {
      const { authority, bundle, server } = yield* company
      const root = authority("root", { extensions: ["nameConstraints=critical,permitted;DNS:example.org"] })
      const below = authority("below", { by: root })
      const inside = server("a", below, "DNS:a.example.org")
      const own = { ...inside, trustedCaFile: bundle(below, root) }
      yield* accepts(own, inside)
      yield* refuses(own, server("b", below, "DNS:b.example.com"), /is not accepted|permitted subtree/)
    }))

  it.live("gets a warning if members trust more than their issuer, unless their names are listed", () =>
    Effect.gen(function*() {
      const { bundle, db1, members, root, server, web } = yield* family
      const files = { ...db1, certFile: bundle(db1, members) }
      for (const trustedCaFile of [root.certFile, bundle(members, root), bundle(members, web)]) {
        assert.match(
          yield* warningsOf({ ...files, trustedCaFile }),
          /^the CA file ".*" trusts more than the issuer .* under "CN=(root|web)" can join/
        )
        assert.strictEqual(yield* warningsOf({ ...files, trustedCaFile, allowedNames: ["db1"] }), "")
      }
      assert.strictEqual(yield* warningsOf({ ...server("direct", root), trustedCaFile: root.certFile }), "")
    }))

  it.live("gets a warning if its list cannot reach an authority, because the one between them is missing", () =>
    Effect.gen(function*() {
      const { authority, bundle, list, members, root, server, write } = yield* family
      const below = authority("below", { by: members })
      const files = { ...server("a", below), allowedNames: ["a"], crlFile: write("crl", list(root, [])) }
      assert.match(
        yield* warningsOf({ ...files, trustedCaFile: bundle(root, below) }),
        /has "CN=below" without the authority above it, so no list can revoke it/
      )
      assert.strictEqual(yield* warningsOf({ ...files, trustedCaFile: bundle(root, members, below) }), "")
    }))
})

describe("allowed names", () => {
  it.live("admit a certificate with one of them, in both directions", () =>
    Effect.gen(function*() {
      const { db1, members, server } = yield* family
      const own = (name: string) => ({ ...db1, trustedCaFile: members.certFile, allowedNames: ["other", name] })
      const uri = "spiffe://example.org/dkv"
      const named = server("Member 2", members, "DNS:db2.example.org", "IP:fd00::2", `URI:${uri}`)
      for (const name of ["member 2", "DB2.example.org", "*.example.org", "fd00:0::2", "127.0.0.1", uri]) {
        yield* accepts(own(name), named)
      }
      const reason = /is for "Member 2", .*db2.example.org.*, and has none of the allowed names/
      for (const name of ["Member", "db2", "example.org", "*.org", "*", "fd00::3", `${uri}/a`]) {
        yield* refuses(own(name), named, reason)
      }
      for (const name of ["CN=Member 2", "HOST=DB2.example.org", "HOST=fd00::2"]) yield* accepts(own(name), named)
      for (const name of ["CN=member 2", "CN=db2.example.org", "CN=fd00::2", `CN=${uri}`, "HOST=Member 2"]) {
        yield* refuses(own(name), named, reason)
      }
      const wildcard = server("www", members, "DNS:*.example.org", "email:db2.example.org")
      yield* refuses(own("db2.example.org"), wildcard, /none of the allowed names/)
      yield* accepts(own("*.example.org"), wildcard)
      yield* refuses(own("db2"), server("www/CN=db2", members), /none of the allowed names/)
      assert.match((yield* Effect.flip(read({ ...db1, allowedNames: [] }))).message, /^allowedNames is empty/)
    }))

  it.effect("keep the certificate of a member if the new one has none of them", () =>
    logging((lines) =>
      Effect.gen(function*() {
        const { db1, db2, members, write } = yield* family
        yield* TestClock.setTime(Date.now())
        const files = { ...save(write, "own", db1), trustedCaFile: members.certFile, allowedNames: ["db1"] }
        const credentials = yield* Credentials.make(files, "both")
        save(write, "own", db2)
        yield* checkedUntil(() => lines.some((line) => /none of the allowed names.*stay in use/.test(line)))
        assert.strictEqual(credentials.current().cert, db1.certificate)
        assert.match(yield* warningsOf(files), /is for "db2", .*members with the same list refuse it/)
      })
    ).pipe(Effect.provide(NodeFileSystem.layer)))
})

describe("a chain", () => {
  it.live("is sent from the own certificate up, whatever order its file has", () =>
    Effect.gen(function*() {
      const { bundle, db1, db2, members, root } = yield* family
      for (const order of [[root, members, db2], [members, db2, root], [db2, root, members]]) {
        const other = { ...db2, certFile: bundle(...order) }
        assert.strictEqual((yield* read(other)).cert, db2.certificate + members.certificate + root.certificate)
        yield* accepts({ ...db1, trustedCaFile: root.certFile }, other)
      }
    }))
})
