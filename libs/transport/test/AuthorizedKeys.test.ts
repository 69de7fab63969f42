/** The file `authorized_keys`, as people write it. */
import { assert, describe, it } from "@effect/vitest"
import { createHash } from "node:crypto"
import * as AuthorizedKeys from "../src/ssh/AuthorizedKeys.ts"
import type { Place } from "../src/ssh/HostPatterns.ts"

/** A key that SSH would send, made from a number. */
const blobOf = (seed: number): Buffer => {
  const type = Buffer.from("ssh-ed25519")
  const content = createHash("sha256").update(String(seed)).digest()
  return Buffer.concat([Buffer.from([0, 0, 0, type.length]), type, Buffer.from([0, 0, 0, 32]), content])
}
const lineOf = (seed: number, options = "", comment = "dkv-0"): string =>
  `${options}${options === "" ? "" : " "}ssh-ed25519 ${blobOf(seed).toString("base64")} ${comment}`

const names = new Map([["db1.example.org", ["10.0.0.1", "fd00::1"]], ["old.example.org", []]])

type At = Omit<Place, "names">

const allows = (text: string, place: At, seed = 1, nowMillis = 0): boolean => {
  const { faults, keys } = AuthorizedKeys.parse(text)
  assert.deepStrictEqual(faults, [])
  return AuthorizedKeys.isAllowed(keys, blobOf(seed), { ...place, names }, nowMillis)
}

describe("authorized_keys", () => {
  it("lets in the keys that it lists, and no others", () => {
    const text = `\ufeff# members\r\n\r\n  ${lineOf(1)}\r\n\t${lineOf(2, "no-pty,environment=\"A=\\\"a b\\\"\"")}\r\n`
    const place = { address: "10.0.0.9" }
    assert.isTrue(allows(text, place, 1))
    assert.isTrue(allows(text, place, 2))
    assert.isFalse(allows(text, place, 3))
  })

  it("binds a key to the addresses after from", () => {
    const cases: ReadonlyArray<readonly [from: string, place: At, isAllowed: boolean]> = [
      ["10.0.0.1", { address: "10.0.0.1" }, true],
      ["10.0.0.1", { address: "::ffff:10.0.0.1" }, true],
      ["::ffff:10.0.0.1", { address: "10.0.0.1" }, true],
      ["10.0.0.1", { address: "10.0.0.11" }, false],
      ["10.0.0.?,192.168.*", { address: "192.168.3.4" }, true],
      ["10.0.0.0/8", { address: "10.200.0.1" }, true],
      ["10.0.0.7/8", { address: "10.200.0.1" }, true],
      ["10.0.0.0/8", { address: "11.0.0.1" }, false],
      ["0.0.0.0/0", { address: "11.0.0.1" }, true],
      ["0.0.0.0/0", { address: "fd00::7" }, false],
      ["fd00::/16", { address: "fd00::7" }, true],
      ["FD00:0:0::7", { address: "fd00::7" }, true],
      ["fe80::1", { address: "fe80::1%eth0" }, true],
      ["10.0.0.0/8,!10.0.0.1", { address: "10.0.0.1" }, false],
      ["fd00::/16,!fd00:0::7", { address: "fd00::7" }, false],
      ["!10.0.0.1", { address: "10.0.0.2" }, false],
      ["db1.example.org", { address: "10.0.0.1" }, true],
      ["DB1.example.org", { address: "10.0.0.2", host: "db1.example.org" }, true],
      ["*.example.org", { address: "10.0.0.2", host: "db2.example.org" }, true],
      ["*.example.org", { address: "10.0.0.2", host: "db2.example.orga" }, false],
      ["db1.example.org", { address: "10.0.0.2" }, false],
      ["", { address: "10.0.0.2" }, false]
    ]
    for (const [from, place, isAllowed] of cases) {
      assert.strictEqual(allows(lineOf(1, `from="${from}"`), place), isAllowed, `${from} for ${place.address}`)
    }
  })

  it("does not use a line while a host name in it cannot be resolved", () => {
    const place = { address: "10.0.0.2" }
    assert.isFalse(allows(lineOf(1, "from=\"old.example.org\""), place))
    assert.isFalse(allows(lineOf(1, "from=\"10.0.0.0/8,!old.example.org\""), place))
    assert.isTrue(allows(lineOf(1, "from=\"10.0.0.0/8,old.example.org\""), place))
  })

  it("ends a key at its time", () => {
    const text = lineOf(1, "expiry-time=\"19700102Z\"")
    const day = 24 * 3_600_000
    assert.isTrue(allows(text, { address: "::1" }, 1, day - 1))
    assert.isFalse(allows(text, { address: "::1" }, 1, day))
  })

  it("ends a key at the earliest of its times", () => {
    const day = 24 * 3_600_000
    for (const times of [["19700102Z", "20990101Z"], ["20990101z", "19700102UTC"]]) {
      const text = lineOf(1, times.map((time) => `expiry-time="${time}"`).join(","))
      assert.isTrue(allows(text, { address: "::1" }, 1, day - 1))
      assert.isFalse(allows(text, { address: "::1" }, 1, day))
    }
  })

  it("names the lines that it cannot use, and why", () => {
    const wrong = [
      [`ssh-ed25519 AAAA`, /^line 1 has a damaged key/],
      [lineOf(1).replace("ssh-ed25519", "ssh-rsa"), /^line 1 has a damaged key/],
      ["hello", /^line 1 has no key/],
      [lineOf(1, "cert-authority"), /^line 1 has the option cert-authority, which dkv does not support/],
      [lineOf(1, "command=\"rrsync /backup\""), /^line 1 has the option command, so its key is no member/],
      [lineOf(1, "restrict,COMMAND=\"\",no-pty"), /^line 1 has the option command/],
      [lineOf(1, "expiry-time=soon"), /^line 1 has no time in expiry-time/],
      [lineOf(1, "from=10.0.0.1,from=\"*\""), /^line 1 has the option from twice/],
      ...[
        ...["10.0.0.0/", "10.0.0.0/0x8", "10.0.0.0/33", "10.0.0.0/-1", "10.0.0.0/8/8", "0/0", "fd00::/129", "10.*/8"],
        ...["10.0.0.01", "10.1", "0x7f.1", "db1.example.org/8", "db1:2380", "!", "!*.example.org", "fd00::g"]
      ].map((from) => [lineOf(1, `from="10.0.0.1,${from}"`), /^line 1 has "\S+" in from: write an address/] as const)
    ] as const
    for (const [line, message] of wrong) {
      const { faults, keys } = AuthorizedKeys.parse(`${line}\n${lineOf(2)}`)
      assert.strictEqual(keys.length, 1)
      assert.match(faults[0]!, message)
    }
  })

  it("is read whatever it has", () => {
    const alphabet = ["ssh-ed25519", "from=", "\"", "\\", ",", " ", "\n", "AAAA", "#", "!", "*", "/", "=", "\u0000"]
    for (let seed = 0; seed < 5000; seed++) {
      const random = createHash("sha256").update(String(seed)).digest()
      AuthorizedKeys.parse([...random].map((byte) => alphabet[byte % alphabet.length]).join(""))
    }
  })

  it("do not let a key in from elsewhere, whatever sign of its options is damaged", () => {
    const place: Place = { address: "172.16.5.5", names }
    const line = lineOf(1, `from="10.0.0.1",no-pty`)
    for (let seed = 0; seed < 20_000; seed++) {
      const random = createHash("sha256").update(`damage ${seed}`).digest()
      const at = random[0]! % `from="10.0.0.1",no-pty `.length
      const damaged = line.slice(0, at) + String.fromCharCode(32 + random[1]! % 95) + line.slice(at + random[2]! % 2)
      const { keys } = AuthorizedKeys.parse(damaged)
      assert.isFalse(AuthorizedKeys.isAllowed(keys, blobOf(1), place, 0), damaged)
    }
  })
})
