import { assert, describe, it } from "@effect/vitest"
import { Effect, Random } from "effect"
import * as Cipher from "../../src/wire/Cipher.ts"
import * as Limits from "../../src/wire/Limits.ts"
import { Packets } from "../../src/wire/Packets.ts"
import { Window } from "../../src/wire/Window.ts"

const ring = [new Uint8Array(32).fill(1)]

const member = (name: string, keys = ring, cluster = "root") => {
  const out: Array<Uint8Array> = []
  const got: Array<string> = []
  const warnings: Array<string> = []
  const clock = { millis: 0 }
  const packets = new Packets({
    name,
    secrets: Cipher.secrets(() => keys, Buffer.from(cluster)),
    nowMillis: () => clock.millis,
    transmit: (_address, bytes) => out.push(bytes),
    deliver: (_from, _topic, payload) => got.push(Buffer.from(payload).toString()),
    warn: (message) => warnings.push(message)
  })
  const seal = (text: string) => {
    packets.send("there:1", "tree", Buffer.from(text))
    return out.pop()!
  }
  /** Returns its answer. */
  const receive = (bytes: Uint8Array) => {
    packets.receive("there:1", bytes)
    return out.pop()
  }
  return { clock, got, warnings, seal, receive }
}

type Member = ReturnType<typeof member>

/** Delivers a packet and all that it causes, and returns them. */
const carry = (from: Member, to: Member, bytes: Uint8Array | undefined): Array<Uint8Array> =>
  bytes === undefined ? [] : [bytes, ...carry(to, from, to.receive(bytes))]

const pair = () => {
  const [a, b] = [member("a"), member("b")]
  const recorded = [...carry(a, b, a.seal("first")), ...carry(a, b, a.seal("second"))]
  assert.deepEqual(b.got.splice(0), ["first", "second"])
  return { a, b, recorded }
}

describe("a packet", () => {
  it("hides its payload, stays within 1400 bytes, and has another key after each start", () => {
    const seal = () => Buffer.from(member("n".repeat(Limits.nameBytesMax)).seal("x".repeat(Limits.payloadBytesMax)))
    assert.isAtMost(seal().length, 1400)
    assert.isFalse(seal().includes("xxxxxxxx"))
    assert.notDeepEqual(seal().subarray(200, 300), seal().subarray(200, 300))
    const a = member("a")
    assert.notDeepEqual(a.seal("the same").subarray(-24, -16), a.seal("the same").subarray(-24, -16))
  })

  it("is not delivered again: to its receiver, its sender or another member", () => {
    const { a, b, recorded } = pair()
    for (const receiver of [b, a, member("c")]) {
      for (const bytes of recorded) carry(a, receiver, bytes)
      assert.deepEqual(receiver.got, [])
    }
  })

  it("is not delivered again after a restart of the receiver, which gets new packets at once", () => {
    const { a, recorded } = pair()
    const b = member("b")
    a.clock.millis += Limits.keptMillisMax + 1
    for (const bytes of [...recorded, ...recorded, a.seal("third")]) carry(a, b, bytes)
    assert.deepEqual(b.got, ["third"])
  })

  it("is not delivered again after the receiver has forgotten the sender", () => {
    const { a, b, recorded } = pair()
    const secrets = Cipher.secrets(() => ring, Buffer.from("root"))
    const options = { name: "c", secrets, nowMillis: () => 0, deliver: () => {}, warn: () => {} }
    for (let count = 0; count < Limits.contactsMax; count++) {
      new Packets({ ...options, transmit: (_address, bytes) => b.receive(bytes) }).send("b:1", "tree", Buffer.of())
    }
    assert.lengthOf(carry(a, b, recorded.at(-1)), 2)
    carry(a, b, a.seal("third"))
    assert.deepEqual(b.got, ["third"])
  })

  it("is refused with any bit changed or any end cut off, and the original still counts", () => {
    const { a, b } = pair()
    const bytes = a.seal("text")
    for (const [at, byte] of bytes.entries()) {
      assert.isUndefined(b.receive(bytes.subarray(0, at)))
      for (let bit = 0; bit < 8; bit++) assert.isUndefined(b.receive(bytes.with(at, byte ^ 1 << bit)))
    }
    assert.deepEqual(b.got, [])
    b.receive(bytes)
    assert.deepEqual(b.got, ["text"])
  })

  it("gets no answer from another ring or another root, also without a ring", () => {
    for (
      const [a, b] of [
        [member("a"), member("b", [])],
        [member("a"), member("b", ring, "other")],
        [member("a", []), member("b", [], "other")]
      ] as const
    ) {
      assert.isUndefined(b.receive(a.seal("text")))
      assert.match(b.warnings.join(), /another key ring or another root key/)
    }
  })

  it.effect("passes the window exactly if its counter is new and not too old", () =>
    Effect.gen(function*() {
      const window = new Window()
      const seen = new Set<number>()
      let highest = 0
      for (let step = 1; step < 10_000; step++) {
        const counter = Math.max(0, highest + (step % 2000 === 0 ? 2 ** 40 : yield* Random.nextIntBetween(-1100, 50)))
        assert.equal(window.admit(counter), !seen.has(counter) && highest - counter < Limits.windowPackets)
        seen.add(counter)
        highest = Math.max(highest, counter)
      }
    }).pipe(Random.withSeed(1)))
})
