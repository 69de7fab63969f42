/** Lists of revoked certificates as the authorities of companies write them (RFC 5280, §5). */
import { need } from "@dkv/testing/Programs"
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { assert, beforeEach, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { X509Certificate } from "node:crypto"
import * as Fs from "node:fs"
import * as Credentials from "../src/Credentials.ts"
import * as Der from "../src/Der.ts"
import * as RevocationList from "../src/RevocationList.ts"
import { algorithm, signed } from "../src/X509.ts"
import { checkedUntil, logging } from "./files.ts"
import * as Foreign from "./foreign.ts"
import { company } from "./openssl.ts"
import type { Made } from "./openssl.ts"

beforeEach((test) => need(test, "openssl"))

const isRevoked = ({ revoked }: Credentials.Material, { certificate }: Pick<Made, "certificate">) =>
  RevocationList.has(revoked, new X509Certificate(certificate))

const setting = Effect.map(company, (tools) => {
  const ca = tools.authority("ca")
  const read = (content: string | Uint8Array, trustedCaFile = ca.certFile) =>
    Effect.provide(Credentials.read({ trustedCaFile, crlFile: tools.write("crl", content) }), NodeFileSystem.layer)
  const whyNot = (...args: Parameters<typeof read>) => Effect.map(Effect.flip(read(...args)), ({ message }) => message)
  return { ...tools, ca, ann: tools.server("ann", ca), bob: tools.server("bob", ca), read, whyNot }
})

/** The changes since the list number 0x10. */
const delta = { extensions: "2.5.29.27=critical,ASN1:INTEGER:0x10", number: "11" }

const point = (field: string) => ({ extensions: `issuingDistributionPoint=critical,@point\n[point]\n${field}` })

describe("a delta list", () => {
  it.effect("does not replace the complete list of a running member", () =>
    logging((lines) =>
      Effect.gen(function*() {
        const { ann, bob, ca, list, write } = yield* setting
        const crlFile = write("crl", list(ca, [ann]))
        const credentials = yield* Credentials.make({ trustedCaFile: ca.certFile, crlFile })
        write("crl", list(ca, [bob], delta))
        yield* checkedUntil(() => lines.length > 0)
        assert.match(lines[0]!, /has a delta list, with only the changes since the list number 16.*stay in use/)
        assert.isTrue(isRevoked(credentials.current(), ann))
      })
    ).pipe(Effect.provide(NodeFileSystem.layer)))

  it.effect("counts beside the list to which it adds, and not beside an older one", () =>
    Effect.gen(function*() {
      const { ann, bob, ca, list, read, whyNot } = yield* setting
      const changes = list(ca, [bob], delta)
      const material = yield* read(changes + list(ca, [ann]))
      assert.isTrue(isRevoked(material, ann) && isRevoked(material, bob))
      assert.match(yield* whyNot(list(ca, [], { number: "0F" }) + changes), /has a delta list/)
    }))
})

describe("a list", () => {
  it.effect("is refused if it has only a part, or an extension that is critical and unknown", () =>
    Effect.gen(function*() {
      const { ann, ca, list, whyNot } = yield* setting
      const cases = [
        [{ extensions: "1.3.6.1.4.1.32473.1=critical,ASN1:NULL" }, /critical extension 1.3.6.1.4.1.32473.1, which dkv/],
        [{ extensions: "2.5.29.27=ASN1:INTEGER:1" }, /has a delta list/],
        [point("indirectCRL=TRUE"), /has an indirect list/],
        [point("onlysomereasons=keyCompromise"), /only some reasons/],
        [point("onlyCA=TRUE"), /revoked authorities only/],
        [point("onlyAA=TRUE"), /attribute certificates only/]
      ] as const
      for (const [options, reason] of cases) assert.match(yield* whyNot(list(ca, [ann], options)), reason)
    }))

  it.effect("counts with a distribution point, and with unknown extensions that are not critical", () =>
    Effect.gen(function*() {
      const { ann, authority, bundle, ca, list, read } = yield* setting
      const unknown = { extensions: "1.3.6.1.4.1.32473.1=ASN1:NULL" }
      for (const options of [point("fullname=URI:http://pki.example.org/ca.crl"), point("onlyuser=TRUE"), unknown]) {
        assert.isTrue(isRevoked(yield* read(list(ca, [ann], options)), ann))
      }
      assert.isTrue(isRevoked(yield* read(list(ca, [ann], point("onlysomereasons=keyCompromise")) + list(ca, [])), ann))
      const below = authority("below", { by: ca })
      assert.isTrue(isRevoked(yield* read(list(ca, [below], point("onlyCA=TRUE")), bundle(ca, below)), below))
    }))

  it.effect("is refused for a critical extension of one entry", () =>
    Effect.gen(function*() {
      const { read, whyNot, write } = yield* setting
      // The program `openssl` writes no such entries.
      const { certificate, keys, subject } = Foreign.make({ name: "ca", isAuthority: true })
      const trustedCaFile = write("own.pem", certificate)
      const listWith = (identifier: string, ...critical: ReadonlyArray<Uint8Array>) => {
        const extension = Der.sequence(Der.objectIdentifier(identifier), ...critical, Der.octetString(Der.sequence()))
        const entries = Der.sequence(Der.sequence(Der.signedInteger(5n), Der.time(0), Der.sequence(extension)))
        return signed(Der.sequence(Der.signedInteger(1n), algorithm, subject, Der.time(0), entries), keys.privateKey)
      }
      assert.match(yield* whyNot(listWith("2.999.1", Der.isTrue), trustedCaFile), /critical extension 2.999.1,/)
      assert.match(yield* whyNot(listWith("2.5.29.29", Der.isTrue), trustedCaFile), /has an indirect list/)
      assert.deepStrictEqual([...(yield* read(listWith("2.999.1"), trustedCaFile)).revoked[0]!.serials], ["05"])
    }))

  it.effect("is not lost in a file of several: one that is cut off is refused, and all in DER count", () =>
    Effect.gen(function*() {
      const { ann, bob, ca, cwd, list, read, run, whyNot, write } = yield* setting
      const [first, second] = [list(ca, [ann]), list(ca, [bob])]
      assert.match(yield* whyNot(first + second.slice(0, 100)), /is cut off or damaged/)
      for (const each of [first, second]) run(`openssl crl -in ${write("one", each)} -outform DER >> both`)
      assert.isTrue(isRevoked(yield* read(Fs.readFileSync(`${cwd}/both`)), bob))
    }))

  it.effect("may be signed with RSA-PSS or Ed448, and not with SHA-1", () =>
    Effect.gen(function*() {
      const { authority, list, read, server, whyNot } = yield* setting
      const [rsa, pss, edwards] = (["RSA", "RSA-PSS", "ED448"] as const).map((key) => authority("ca", { key }))
      const padded = "-sigopt rsa_padding_mode:pss"
      const cases = [
        [rsa!, `${padded} -sigopt rsa_pss_saltlen:digest`],
        [rsa!, `${padded} -md sha384 -sigopt rsa_pss_saltlen:20`],
        [rsa!, `${padded} -md sha512 -sigopt rsa_pss_saltlen:max`],
        [pss!, ""],
        [edwards!, ""]
      ] as const
      for (const [ca, flags] of cases) {
        const ann = server("ann", ca)
        const signed = list(ca, [ann], { flags })
        assert.isTrue(isRevoked(yield* read(signed, ca.certFile), ann))
        assert.match(yield* whyNot(signed, (ca === rsa ? pss : rsa)!.certFile), /not signed by a trusted authority/)
      }
      assert.match(yield* whyNot(list(rsa!, [], { flags: `${padded} -md sha1` }), rsa!.certFile), /use SHA-256/)
    }))
})
