/** Files of certificates, while they change. */
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import * as Fs from "node:fs"
import * as Path from "node:path"
import { inspect } from "node:util"
import * as Certificate from "../src/Certificate.ts"
import * as Credentials from "../src/Credentials.ts"
import * as Der from "../src/Der.ts"
import * as RevocationList from "../src/RevocationList.ts"
import { checkedUntil, directory, logging, save } from "./files.ts"
import * as Foreign from "./foreign.ts"

/** OpenSSL reads it, but does not use it. */
const weak = () => Foreign.make({ name: "weak", keys: Foreign.keysOf("RSA-512") })

it.effect("an error does not repeat a key that was given in place of its file", () =>
  Effect.gen(function*() {
    const authority = yield* Certificate.makeAuthority({ name: "a" })
    const own = yield* Certificate.issue(authority, { name: "m", use: "both" })
    const files = save(yield* directory, "m", own)
    const key = Fs.readFileSync(files.keyFile, "utf8")
    const error = yield* Effect.flip(Credentials.make({ ...files, keyFile: key }))
    assert.include(error.message, "not its name")
    assert.notInclude(inspect(error, { depth: 9 }), key.split("\n")[1]!)
  }).pipe(Effect.provide(NodeFileSystem.layer)))

describe("changed files", () => {
  it.effect("are used after a certificate that OpenSSL refuses, which the log explains", () =>
    logging((lines) =>
      Effect.gen(function*() {
        const write = yield* directory
        const authority = yield* Certificate.makeAuthority({ name: "a" })
        const good = yield* Certificate.issue(authority, { name: "m", use: "both" })
        const files = {
          ...save(write, "m", good),
          trustedCaFile: write("ca.pem", authority.certificate),
          crlFile: write("crl.pem", yield* RevocationList.make(authority, []))
        }
        const credentials = yield* Credentials.make(files)
        save(write, "m", weak())
        yield* checkedUntil(() => lines.some((line) => /m\.pem" cannot be used: its key is too short/.test(line)))
        assert.include(credentials.current().cert, good.certificate.trim())
        save(write, "m", good)
        write("crl.pem", yield* RevocationList.make(authority, ["1234"]))
        yield* checkedUntil(() => credentials.current().revoked[0]!.serials.has("1234"))
      })
    ).pipe(Effect.provide(NodeFileSystem.layer)))

  it.effect("include a revocation list that appears beside the CA file", () =>
    Effect.gen(function*() {
      const write = yield* directory
      const authority = yield* Certificate.makeAuthority({ name: "a" })
      const files = { trustedCaFile: write("client-ca.pem", authority.certificate) }
      const running = yield* Credentials.make(files)
      write("client-revoked.pem", yield* RevocationList.make(authority, ["1234"]))
      yield* checkedUntil(() => running.current().revoked.length > 0)
      for (const { current } of [running, yield* Credentials.make(files)]) {
        assert.isTrue(current().revoked[0]!.serials.has("1234"))
      }
    }).pipe(Effect.provide(NodeFileSystem.layer)))

  it.effect("are used after a defect, and by all who use them", () =>
    logging((lines) =>
      Effect.gen(function*() {
        const write = yield* directory
        const [first, second, third] = yield* Effect.replicateEffect(Certificate.makeAuthority({ name: "a" }), 3)
        const credentials = yield* Credentials.make({ trustedCaFile: write("ca.pem", first!.certificate) })
        const seen: Array<string | undefined> = []
        yield* credentials.onChange(() => {
          throw new Error("a defect")
        })
        yield* credentials.onChange(({ ca }) => void seen.push(ca))
        for (const { certificate } of [second!, third!]) {
          write("ca.pem", certificate)
          yield* checkedUntil(() => seen.at(-1) === certificate)
        }
        assert.strictEqual(lines.filter((line) => line.includes("a defect")).length, 2)
      })
    ).pipe(Effect.provide(NodeFileSystem.layer)))

  it.effect("are used after a certificate with damaged times", () =>
    Effect.gen(function*() {
      const write = yield* directory
      const damaged = Buffer.from(Der.time(0)).fill("x", 2)
      const { certificate } = Foreign.make({ name: "a", validity: Der.sequence(damaged, damaged) })
      const credentials = yield* Credentials.make({ trustedCaFile: write("ca.pem", certificate) })
      const next = yield* Certificate.makeAuthority({ name: "a" })
      write("ca.pem", next.certificate)
      yield* checkedUntil(() => credentials.current().ca === next.certificate)
    }).pipe(Effect.provide(NodeFileSystem.layer)))
})

describe("a certificate that OpenSSL refuses", () => {
  it.effect("is an error that names the file and says what to do", () =>
    Effect.gen(function*() {
      const write = yield* directory
      const { message } = yield* Effect.flip(Credentials.read(save(write, "m", weak())))
      assert.match(message, /^the certificate ".*m\.pem" cannot be used: its key is too short. Make a certificate with/)
      const authority = weak()
      const chain = Foreign.chain(Foreign.make({ name: "m" }), authority)
      const above = yield* Effect.flip(Credentials.read(save(write, "m", chain)))
      assert.match(above.message, /the key of its authority is too short/)
    }).pipe(Effect.provide(NodeFileSystem.layer)))
})

/** The files of a member at `10.0.0.1`, and its authority. */
const member = Effect.gen(function*() {
  const write = yield* directory
  const authority = yield* Certificate.makeAuthority({ name: "members" })
  const issue = (options: Partial<Certificate.Options> = {}, by = authority) =>
    Certificate.issue(by, { name: "m", hosts: ["10.0.0.1"], use: "both", ...options })
  const first = yield* issue()
  const files = {
    ...save(write, "m", first),
    trustedCaFile: write("ca.pem", authority.certificate),
    host: "10.0.0.1"
  }
  const crlFile = write("crl.pem", yield* RevocationList.make(authority, []))
  return { authority, crlFile, files, first, issue, write }
})

describe("a member keeps its files and says why", () => {
  /** Replaces files of a member. The log has the reason, and the files from before stay in use. */
  const isKept = (
    reason: RegExp,
    replace: (parts: Effect.Success<typeof member>) => Effect.Effect<unknown, unknown>,
    use: Certificate.Use = "both"
  ) =>
    logging((lines) =>
      Effect.gen(function*() {
        const parts = yield* member
        const credentials = yield* Credentials.make(parts.files, use)
        const before = credentials.current()
        yield* replace(parts)
        yield* checkedUntil(() => lines.some((line) => reason.test(line) && /from before stay in use/.test(line)))
        assert.strictEqual(credentials.current(), before)
        assert.strictEqual(lines.length, 1)
        // A good file is used after the bad one.
        const next = yield* parts.issue()
        save(parts.write, "m", next)
        parts.write("ca.pem", parts.authority.certificate)
        yield* checkedUntil(() => credentials.current().cert === next.certificate)
      })
    ).pipe(Effect.provide(NodeFileSystem.layer))

  it.effect("if the new certificate is for another host", () =>
    isKept(
      /is for IP Address:10.0.0.2, and not for 10.0.0.1/,
      ({ issue, write }) => Effect.map(issue({ hosts: ["10.0.0.2"] }), (next) => save(write, "m", next))
    ))

  it.effect("if the new certificate is not valid for clients", () =>
    isKept(
      /is not valid for clients: a member needs one for servers and for clients/,
      ({ issue, write }) => Effect.map(issue({ use: "server" }), (next) => save(write, "m", next))
    ))

  it.effect("if the new certificate has ended", () =>
    isKept(/is valid from .* and not today/, ({ issue, write }) =>
      Effect.gen(function*() {
        const next = yield* issue({ lifetime: "1 minute" })
        yield* TestClock.adjust("2 minutes")
        save(write, "m", next)
      })))

  it.effect("if the CA file has a certificate that is no authority", () =>
    isKept(
      /the CA file ".*ca.pem" has no authority/,
      ({ first, write }) => Effect.sync(() => write("ca.pem", first.certificate))
    ))

  it.effect("if the CA file has another authority than that of the member", () =>
    isKept(
      /ca.pem" does not have the authority of the certificate ".*m.pem"/,
      ({ write }) =>
        Effect.map(Certificate.makeAuthority({ name: "members" }), ({ certificate }) => write("ca.pem", certificate))
    ))

  it.effect("if the certificates for members and for clients are swapped", () =>
    isKept(
      /ca.pem" does not have the authority of the certificate/,
      ({ issue, write }) =>
        Effect.gen(function*() {
          const other = yield* Certificate.makeAuthority({ name: "other" })
          save(write, "m", yield* issue({}, other))
        }),
      "server"
    ))
})

describe("a change of the authority", () => {
  it.effect("is used step by step, with both authorities in the CA file", () =>
    logging((lines) =>
      Effect.gen(function*() {
        const { authority, files, issue, write } = yield* member
        const credentials = yield* Credentials.make(files, "both")
        const next = yield* Certificate.makeAuthority({ name: "members" })
        const both = authority.certificate + next.certificate
        write("ca.pem", both)
        yield* checkedUntil(() => credentials.current().ca === both)
        const own = yield* issue({}, next)
        save(write, "m", own)
        yield* checkedUntil(() => credentials.current().cert === own.certificate)
        write("ca.pem", next.certificate)
        yield* checkedUntil(() => credentials.current().ca === next.certificate)
        assert.isFalse(lines.some((line) => line.includes("stay in use")))
      })
    ).pipe(Effect.provide(NodeFileSystem.layer)))

  it.effect("also lets a server stop trusting the authority of its own certificate", () =>
    Effect.gen(function*() {
      const { files, write } = yield* member
      const credentials = yield* Credentials.make(files, "server")
      const { certificate } = yield* Certificate.makeAuthority({ name: "clients" })
      write("ca.pem", certificate)
      yield* checkedUntil(() => credentials.current().ca === certificate)
    }).pipe(Effect.provide(NodeFileSystem.layer)))
})

describe("files that cannot be used", () => {
  it.effect("are each reported once, and a new list of revoked certificates counts meanwhile", () =>
    logging((lines) =>
      Effect.gen(function*() {
        const { authority, crlFile, files, write } = yield* member
        const credentials = yield* Credentials.make({ ...files, crlFile }, "both")
        const { certificate } = yield* Certificate.makeAuthority({ name: "a" })
        const has = (reason: RegExp) => () => lines.some((line) => reason.test(line))
        write("m.key", "")
        write("ca.pem", certificate)
        yield* checkedUntil(has(/m.key" has nothing/))
        yield* checkedUntil(has(/crl.pem" is not signed by a trusted authority/))
        write("m.key", "-----BEGIN ENCRYPTED PRIVATE KEY-----")
        yield* checkedUntil(has(/m.key" has an encrypted key/))
        write("crl.pem", yield* RevocationList.make(authority, ["1234"]))
        yield* checkedUntil(() => credentials.current().revoked[0]!.serials.has("1234"))
        write("crl.pem", "")
        yield* checkedUntil(has(/crl.pem" has nothing/))
        for (let count = 0; count < 5; count++) yield* checkedUntil(() => true)
        const warnings = lines.filter((line) => line.includes("stay in use"))
        assert.strictEqual(new Set(warnings).size, warnings.length)
      })
    ).pipe(Effect.provide(NodeFileSystem.layer)))

  it.effect("are all named at the start", () =>
    Effect.gen(function*() {
      const { crlFile, files, write } = yield* member
      write("m.key", "")
      write("crl.pem", "")
      const { message } = yield* Effect.flip(Credentials.make({ ...files, crlFile }))
      assert.match(message, /m.key" has nothing.*crl.pem" has nothing/)
    }).pipe(Effect.provide(NodeFileSystem.layer)))
})

describe("a warning at the start", () => {
  it.effect("names a certificate that the other members refuse", () =>
    logging((lines) =>
      Effect.gen(function*() {
        const { files, issue, write } = yield* member
        const { certificate, key } = yield* issue({ use: "server" })
        write("m.pem", certificate)
        yield* Credentials.make({ ...files, keyFile: write("open", key), host: "10.0.0.2" }, "both")
        const reasons = [
          /not valid for clients/,
          /not for 10.0.0.2/
        ]
        for (const reason of reasons) assert.isTrue(lines.some((line) => reason.test(line)), String(reason))
      })
    ).pipe(Effect.provide(NodeFileSystem.layer)))
})

it.effect("a key that every user can read is refused, unless a directory or a pod keeps them out", () =>
  Effect.gen(function*() {
    const { files } = yield* member
    const directory = Path.dirname(files.keyFile)
    const reading = (keyFile: string) => Credentials.read({ ...files, keyFile })
    Fs.chmodSync(files.keyFile, 0o644)
    Fs.chmodSync(directory, 0o700)
    yield* reading(files.keyFile)
    Fs.chmodSync(directory, 0o755)
    assert.match((yield* Effect.flip(reading(files.keyFile))).message, /every user.*0644: run chmod 600.*defaultMode/)

    const version = Path.join(directory, "..2030_01_04_01_00_00.123")
    Fs.mkdirSync(version, 0o755)
    Fs.copyFileSync(files.keyFile, Path.join(version, "tls.key"))
    Fs.symlinkSync(Path.join(version, "tls.key"), Path.join(directory, "tls.key"))
    yield* reading(Path.join(directory, "tls.key"))
    Fs.chmodSync(files.keyFile, 0o440)
    yield* reading(files.keyFile)
  }).pipe(Effect.provide(NodeFileSystem.layer)))
