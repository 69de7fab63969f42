import { MemoryStorage, Storage } from "@dkv/storage"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Latch, Layer, Logger, Scheduler, Stream } from "effect"
import { TestClock } from "effect/testing"
import { Caller } from "../src/control/Calls.ts"
import type * as Entity from "../src/grants/Entity.ts"
import { Signatures, verifyInline } from "../src/grants/Signatures.ts"
import * as Limits from "../src/Limits.ts"
import * as Rows from "../src/tree/Rows.ts"
import { memory, node, outcome, pass, record, settle, trusting } from "./nodes.ts"
import {
  alice,
  bob,
  carol,
  entity,
  forged,
  grant,
  passOn,
  revocation,
  root,
  signed,
  start,
  stranger
} from "./signing.ts"

const toAlice = grant(root, alice, "/a/**", passOn)
const toBob = grant(alice, bob, "/a/**", passOn)
const toCarol = grant(bob, carol, "/a/**")
const good = signed(bob, "/a/x", "v", [toBob, toAlice])
const storedKeys = (storage: Storage.Reader) => Stream.runCollect(Stream.map(Rows.heads(storage), ({ key }) => key))

/** Real signatures, counted, behind a latch. */
const watched = () => {
  const seen: Array<Entity.Claim> = []
  const open = Latch.makeUnsafe(true)
  const verify = (claims: ReadonlyArray<Entity.Claim>) =>
    Effect.map(open.await, () => claims.map((claim) => seen.push(claim) > 0 && verifyInline(claim)))
  return { seen, open, signatures: Layer.succeed(Signatures, { verify }) }
}

describe("a write", () => {
  const chainOf = (length: number) =>
    Array.from({ length }, (_, at) => grant(entity(at + 1), entity(at + 2), "/**", passOn))
  for (
    const [name, value, expected] of [
      ["with key, signature, time and chain in order", good, "ok"],
      ["with a malformed key", { ...good, key: "/a/x/" }, "Invalid"],
      ["with a wrong signature", forged(good), "Invalid"],
      ["with a gap in its chain", { ...good, grants: [toBob] }, "Denied"],
      ["with a forged grant", { ...good, grants: [forged(toAlice), toBob] }, "Denied"],
      ["more than 10 s ahead", signed(root, "/a", "v", [], start + 10_001), "Ahead"],
      ["10 s ahead", signed(root, "/a", "v", [], start + 10_000), "ok"],
      ["at the last time there is", signed(root, "/a", "v", [], Limits.timeMax), "Ahead"],
      ["at the time 2^63", { ...good, time: 2 ** 63 }, "Invalid"],
      ["by a stranger with the grants of another", signed(stranger, "/a/x", "v", good.grants), "Denied"],
      ["by a stranger in the name of a holder", {
        ...signed(stranger, "/a/x", "v", good.grants),
        signer: good.signer
      }, "Invalid"],
      ["under a widened grant", signed(bob, "/b/x", "v", [toAlice, grant(alice, bob, "/b/**")]), "Denied"],
      [
        "outside the middle grant",
        signed(carol, "/a/x", "v", [toAlice, grant(alice, bob, "/a/y", passOn), toCarol]),
        "Denied"
      ],
      ["under a grant that may not be passed on", {
        ...good,
        grants: [grant(root, alice, "/a/**"), grant(root, alice, "/b", passOn), toBob]
      }, "Denied"],
      ["by the root, without a grant", signed(root, "/any/key", "v"), "ok"],
      ["moved to another key", { ...good, key: "/a/y" }, "Invalid"],
      ["moved to another time", { ...good, time: start + 1 }, "Invalid"],
      ["with another value", { ...good, value: Buffer.from("w") }, "Invalid"],
      ["turned into a delete", { ...signed(root, "/a", ""), isDeleted: true }, "Invalid"],
      ["with junk beside its chain", {
        ...good,
        grants: [forged(toAlice), grant(stranger, bob, "/**"), toBob, toAlice]
      }, "ok"],
      [
        "dated back into an expired grant",
        signed(bob, "/a", "v", [grant(root, bob, "/a", { time: 1, expiry: start })], 2),
        "Denied"
      ],
      ["with a chain of 8", signed(entity(9), "/a", "v", chainOf(8)), "ok"],
      [
        "with a chain of 9",
        signed(entity(10), "/a", "v", [...chainOf(9), grant(root, entity(9), "/b", passOn)]),
        "Denied"
      ],
      ["with 17 grants", { ...good, grants: chainOf(17) }, "Invalid"]
    ] as const
  ) {
    it.effect(`${name} is ${expected}`, () =>
      Effect.gen(function*() {
        const { put, storage } = yield* node()
        assert.strictEqual(yield* put(value), expected)
        assert.deepStrictEqual(yield* storedKeys(storage), expected === "ok" ? [value.key] : [])
      }))
  }

  it.effect("the later time wins, and equal times end the same in each order", () =>
    Effect.gen(function*() {
      const [one, two] = [yield* node(), yield* node()]
      const values = ["x", "y", "z"].map((text) => signed(root, "/k", text))
      yield* Effect.forEach(values, one.put)
      yield* Effect.forEach(values.toReversed(), two.put, { concurrency: 3 })
      assert.strictEqual(yield* one.read("/k"), yield* two.read("/k"))
      assert.strictEqual(yield* one.put(signed(root, "/k", "old", [], start - 1)), "Outdated")
      assert.deepStrictEqual(yield* one.client.set(root, "/k", "new"), { time: start + 1, isReplaced: false })
      assert.strictEqual(yield* one.read("/k"), "new")
    }))
})

describe("the end of a grant", () => {
  it.effect("a revoked grant is refused from then on, and a new one is accepted beside it", () =>
    Effect.gen(function*() {
      const { calls, put } = yield* node()
      const revoked = revocation(root, toAlice)
      yield* Effect.repeat(calls.putRevocation(revoked), { times: 1 })
      assert.deepStrictEqual(yield* calls.putGrants([toAlice]), [revoked])
      assert.strictEqual(yield* put(signed(alice, "/a", "v", [toAlice], 1)), "Denied")
      assert.strictEqual(
        yield* put(signed(alice, "/a", "v", [toAlice, grant(root, alice, "/a/**", { time: start + 2 })])),
        "ok"
      )
    }))

  it.effect("only the root and the issuers up to a grant can revoke it", () =>
    Effect.gen(function*() {
      const cases = [
        [root, toCarol, true],
        [alice, toCarol, true],
        [bob, toCarol, true],
        [bob, toAlice, false],
        [stranger, toBob, false]
      ] as const
      for (const [revoker, revoked, works] of cases) {
        const { calls, put, read, replica } = yield* node()
        yield* put(signed(carol, "/a", "v", [toAlice, toBob, toCarol]))
        assert.strictEqual(yield* outcome(calls.putRevocation(revocation(revoker, revoked))), works ? "ok" : "Denied")
        yield* replica.offer({ sender: "b", origin: "push", rules: [revocation(revoker, revoked)], values: [] })
        assert.strictEqual(yield* read("/a"), works ? undefined : "v")
      }
    }))

  it.effect("an issuer cannot revoke the grants of another by giving it a grant", () =>
    Effect.gen(function*() {
      const { calls, put, read } = yield* node()
      yield* put(good)
      yield* calls.putGrants([grant(root, stranger, "/**", passOn), grant(stranger, alice, "/**", passOn)])
      yield* calls.putRevocation(revocation(stranger, toBob))
      assert.strictEqual(yield* read(good.key), "v")
    }))

  it.effect("values with another chain stay, the others are unset, and subscribers see it", () =>
    Effect.gen(function*() {
      const { calls, client, put, read, replica } = yield* node()
      const direct = grant(root, bob, "/a/{x,y}")
      const other = grant(root, bob, "/b")
      yield* Effect.forEach([good, signed(bob, "/b", "v", [direct, other])], put)
      assert.deepStrictEqual((yield* calls.getKey("/a/x"))?.grants, [direct])
      const seen = yield* record(Stream.map(calls.subscribeKeyVer("/a/x"), (head) => head?.time))
      assert.deepStrictEqual(yield* client.revoke(root, direct), [])
      assert.deepStrictEqual((yield* calls.getKey("/a/x"))?.grants, [toAlice, toBob])
      assert.deepStrictEqual(yield* client.revoke(root, toAlice, { dryRun: true }), [{ key: "/a/x", isDeleted: false }])
      assert.strictEqual(yield* read("/a/x"), "v")
      yield* client.revoke(root, toAlice)
      assert.deepStrictEqual([yield* read("/a/x"), yield* read("/b")], [undefined, "v"])
      assert.deepStrictEqual(yield* seen.next, [start, undefined])
      assert.deepStrictEqual([...replica.content.values.entries.keys()], ["/b"])
      assert.deepStrictEqual(yield* client.grants(), [other])
    }))

  it.effect("an expiry unsets values at once, and a renewal keeps them or brings them back", () =>
    Effect.gen(function*() {
      const { calls, client, read } = yield* node()
      const renew = client.grant(root, { holder: alice.publicKey, pattern: "/a", lifetime: 1250 })
      yield* Effect.andThen(renew, client.set(alice, "/a", "v"))
      const seen = yield* record(Stream.map(calls.subscribeKeyVer("/a"), (head) => head?.time))
      yield* Effect.all([pass(1000), renew, pass(1200)])
      assert.strictEqual(yield* read("/a"), "v")
      yield* pass(100)
      assert.isUndefined(yield* read("/a"))
      yield* Effect.andThen(pass(500), renew)
      assert.deepStrictEqual(yield* seen.next, [start, undefined, start])
    }))

  it.effect("a value survives if the revocation arrives before the grant that replaces the old one", () =>
    Effect.gen(function*() {
      const first = yield* node()
      yield* Effect.all([first.put(good), first.client.revoke(root, toAlice), first.stop])
      const { calls, read } = yield* node({ storage: first.storage })
      assert.isUndefined(yield* read(good.key))
      yield* calls.putGrants([grant(root, alice, "/a/x", passOn)])
      assert.strictEqual(yield* read(good.key), "v")
    }))

  it.effect("an older value of another signer does not destroy a hidden one", () =>
    Effect.gen(function*() {
      const first = yield* node()
      yield* Effect.all([
        first.put(good),
        first.client.revoke(root, toAlice),
        first.put(signed(root, good.key, "old", [], 1)),
        first.stop
      ])
      const { calls, read, storage } = yield* node({ storage: first.storage })
      assert.strictEqual(yield* read(good.key), "old")
      yield* calls.putGrants([grant(root, bob, good.key)])
      assert.strictEqual(yield* read(good.key), "v")
      assert.deepStrictEqual(yield* Stream.runCollect(Rows.spares(storage)), [])
    }))

  it.effect("a deleted value does not come back when a later writer of its key is revoked", () =>
    Effect.gen(function*() {
      const first = yield* node()
      const old = signed(root, good.key, "old", [], 1)
      yield* Effect.all([
        first.put(old),
        first.put(signed(root, good.key, undefined, [], 2)),
        first.put(good),
        first.stop
      ])
      const { client, put, read, storage } = yield* node({ storage: first.storage })
      yield* client.revoke(root, toAlice)
      assert.deepStrictEqual([yield* put(old), yield* read(good.key)], ["Outdated", undefined])
      yield* client.cutOff(root, { pattern: "/**", time: start + 1 })
      assert.deepStrictEqual([yield* storedKeys(storage), yield* Stream.runCollect(Rows.spares(storage))], [[], []])
    }))

  it.effect("costly grants end only the chains through their issuer, and the digest shows that", () =>
    Effect.gen(function*() {
      const { calls, put, read, replica } = yield* node()
      const key = `/a/${"a".repeat(500)}`
      const costly = (issuer: typeof bob) =>
        Array.from({ length: 8 }, (_, at) => grant(issuer, carol, `/a/${"a*".repeat(120)}${at}`))
      yield* put(signed(carol, key, "v", [toAlice, toBob, grant(bob, carol, "/a/*", { expiry: 2 * start })]))
      yield* calls.putGrants([grant(root, stranger, "/**", passOn), ...costly(stranger)])
      assert.strictEqual(yield* read(key), "v")
      yield* calls.putGrants(costly(bob))
      assert.deepStrictEqual([yield* read(key), replica.content.values.entries.size], [undefined, 0])
      yield* calls.putGrants([grant(root, carol, "/a/*")])
      assert.strictEqual(yield* read(key), "v")
    }))

  it.effect("a cut-off of the root drops what is older, and refuses it from then on", () =>
    Effect.gen(function*() {
      const { client, put, storage } = yield* node()
      const old = signed(root, "/a/gone", "v", [], 1)
      yield* Effect.forEach([good, old, signed(root, "/a/gone", undefined, [], 2), signed(root, "/b", "v", [], 1)], put)
      const cut = { pattern: "/a/*", time: start }
      assert.strictEqual(yield* outcome(client.cutOff(alice, cut)), "Denied")
      assert.deepStrictEqual(yield* client.cutOff(root, cut), [{ key: "/a/gone", isDeleted: true }])
      assert.strictEqual(yield* outcome(client.cutOff(root, { ...cut, time: 1 })), "Outdated")
      assert.strictEqual(yield* put(old), "Outdated")
      assert.deepStrictEqual(yield* storedKeys(storage), ["/a/x", "/b"])
    }))
})

describe("signatures", () => {
  it.effect("are checked last, and once", () =>
    Effect.gen(function*() {
      const { seen, signatures } = watched()
      const { calls, put } = yield* node({ signatures })
      yield* Effect.forEach([signed(bob, "/a", "v", [toBob]), signed(root, "/a", "v", [], 2 * start)], put)
      assert.strictEqual(yield* outcome(calls.putGrants([toBob])), "Denied")
      assert.strictEqual(seen.length, 0)
      yield* Effect.forEach([good, good, signed(bob, "/a/y", "v", good.grants)], put, { concurrency: 3 })
      assert.strictEqual(seen.length, 4)
    }))

  it.effect("the cache does not mistake a forged copy for the real value", () =>
    Effect.gen(function*() {
      const { put } = yield* node()
      assert.deepStrictEqual(yield* Effect.forEach([forged(good), good, forged(good)], put), [
        "Invalid",
        "ok",
        "Invalid"
      ])
    }))

  it.effect("the cache does not take the signature of one value or grant for another", () =>
    Effect.gen(function*() {
      const { put } = yield* node()
      const moved = { ...signed(bob, "/a/y", "v", good.grants), signature: good.signature }
      const widened = signed(stranger, "/b", "v", [{ ...grant(root, stranger, "/b"), signature: toAlice.signature }])
      assert.deepStrictEqual(yield* Effect.forEach([good, moved, widened], put), ["ok", "Invalid", "Denied"])
    }))

  it.effect("that differ from a known one in their last byte are verified, and are wrong", () =>
    Effect.gen(function*() {
      const { put } = yield* node()
      const changed = { ...good, signature: good.signature.map((byte, at) => at === 63 ? byte ^ 1 : byte) }
      assert.deepStrictEqual(yield* Effect.forEach([good, changed, good], put), ["ok", "Invalid", "ok"])
    }))

  it.effect("a failure of their thread leaves no result in the cache, and no bytes counted as waiting", () =>
    Effect.gen(function*() {
      let calls = 0
      const verify = (claims: ReadonlyArray<Entity.Claim>) =>
        calls++ === 0 ? Effect.die("no thread") : Effect.succeed(claims.map(verifyInline))
      const { put, replica } = yield* node({ signatures: Layer.succeed(Signatures, { verify }) })
      const large = signed(root, "/a", "v".repeat(Limits.valueBytesMax))
      const offer = replica.offer({ sender: "b", origin: "session", rules: [], values: Array(63).fill(large) })
      assert.strictEqual(yield* outcome(offer), "Busy")
      assert.deepStrictEqual(yield* Effect.forEach([large, forged(large)], put), ["ok", "Invalid"])
    }).pipe(Effect.provide(Logger.layer([]))))

  it.effect("the error for a value names the wrong signature of its grant", () =>
    Effect.gen(function*() {
      const { calls } = yield* node()
      const { message } = yield* Effect.flip(calls.putTransaction({ ...good, grants: [forged(toAlice), toBob] }))
      assert.include(message, "A grant that came with it was refused: the signature is wrong")
    }))

  it.effect("the values that wait for them are limited in size, also if their callers have gone", () =>
    Effect.gen(function*() {
      const { open, signatures } = watched()
      const { put, replica } = yield* node({ signatures })
      const large = signed(root, "/a", "v".repeat(Limits.valueBytesMax))
      yield* open.close
      const waiting = yield* Effect.forkChild(
        replica.offer({ sender: "b", origin: "session", rules: [], values: Array(63).fill(large) })
      )
      yield* Effect.all([settle, Effect.forkChild(Fiber.interrupt(waiting)), settle])
      const next = yield* Effect.forkChild(put(large))
      yield* Effect.all([settle, open.open, Fiber.await(waiting)])
      assert.deepStrictEqual([yield* Fiber.join(next), yield* put(large)], ["Busy", "ok"])
    }))

  it.effect("an interrupted offer leaves no bytes counted as waiting, wherever its fiber had paused", () =>
    Effect.gen(function*() {
      const { put, replica } = yield* node({ signatures: trusting })
      const large = signed(alice, "/a", "v".repeat(Limits.valueBytesMax))
      const offer = replica.offer({ sender: "b", origin: "session", rules: [], values: Array(63).fill(large) })
      for (let steps = 3; steps < 12; steps++) {
        const pausing = Effect.provideService(Effect.andThen(Effect.void, offer), Scheduler.MaxOpsBeforeYield, steps)
        yield* Fiber.interrupt(yield* Effect.forkChild(pausing, { startImmediately: true }))
      }
      assert.strictEqual(yield* put(large), "Denied")
    }))

  it.effect("a flood does not hold up another sender, and wrong ones use up the sender's budget", () =>
    Effect.gen(function*() {
      const { open, seen, signatures } = watched()
      const { put } = yield* node({ signatures })
      const own = signed(root, "/a", "v")
      const flood = (at: number) => Effect.provideService(put({ ...own, key: `/${at}` }), Caller, "flooder")
      yield* open.close
      const flooding = yield* Effect.forkChild(
        Effect.all(Array.from({ length: 1500 }, (_, at) => flood(at)), { concurrency: 1500 })
      )
      const honest = yield* Effect.andThen(settle, Effect.forkChild(put(good)))
      yield* Effect.all([settle, open.open, Fiber.join(flooding)])
      assert.strictEqual(yield* Fiber.join(honest), "ok")
      assert.isBelow(seen.findIndex(({ signature }) => signature === good.signature), 2 * Limits.turnSignaturesMax)
      assert.deepStrictEqual([yield* flood(0), yield* put(own)], ["Busy", "ok"])
      assert.strictEqual(yield* Effect.andThen(TestClock.adjust("30 seconds"), flood(0)), "Invalid")
    }))

  it.effect("a value is refused if its grant ends while it is verified", () =>
    Effect.gen(function*() {
      const { open, signatures } = watched()
      const { calls, put } = yield* node({ signatures })
      yield* Effect.andThen(calls.putGrants([grant(root, bob, "/a", { expiry: start + 50 })]), open.close)
      const putting = yield* Effect.forkChild(put(signed(bob, "/a", "v")))
      yield* Effect.andThen(pass(100), open.open)
      assert.strictEqual(yield* Fiber.join(putting), "Denied")
    }))
})

describe("the storage", () => {
  it.effect("all that was acknowledged survives a power failure, with the same digests", () =>
    Effect.gen(function*() {
      const medium = MemoryStorage.makeMedium({ crashes: true })
      const { client, put, replica } = yield* node({ storage: yield* MemoryStorage.makeOf(medium) })
      yield* Effect.all([
        put(good),
        put(signed(carol, "/a", "v", [toCarol])),
        client.revoke(bob, toCarol),
        client.delete(root, "/d")
      ])
      const after = yield* node({
        storage: yield* MemoryStorage.makeOf({ map: medium.unflushed!.flushed, unflushed: undefined })
      })
      assert.deepStrictEqual(after.replica.digests(), replica.digests())
      assert.deepStrictEqual([yield* after.read(good.key), yield* after.read("/a")], ["v", undefined])
    }))

  it.effect("a failed sync has an unknown outcome, and stops the replica and its watches", () =>
    Effect.gen(function*() {
      let sync: Effect.Effect<void, Storage.StorageError> = Effect.void
      const { calls, put, read, replica } = yield* node({
        storage: { ...yield* memory, sync: Effect.suspend(() => sync) }
      })
      const { fiber } = yield* record(calls.subscribeKeyVer("/b"))
      sync = Effect.fail(new Storage.StorageError({ reason: "Full", message: "no space" }))
      assert.strictEqual(yield* put(good), "Unknown")
      sync = Effect.void
      const later = [yield* put(good), yield* outcome(read("/a")), yield* outcome(Fiber.join(fiber))]
      assert.deepStrictEqual(later, ["Unavailable", "Unavailable", "Unavailable"])
      assert.include((yield* Effect.flip(replica.stopped)).message, "no space")
    }))

  it.effect("a delegate cannot displace the root's tombstone with those of its own delegates", () =>
    Effect.gen(function*() {
      const { calls, put, read } = yield* node()
      const old = signed(root, "/a/x", "deleted", [], 1)
      yield* Effect.andThen(put(old), put(signed(root, "/a/x", undefined, [], 2)))
      for (let at = 0; at <= Limits.sparesMax; at++) {
        const other = entity(20 + at)
        assert.strictEqual(
          yield* put(signed(other, "/a/x", undefined, [toAlice, grant(alice, other, "/a/**")], 10 + at)),
          "ok"
        )
      }
      yield* calls.putRevocation(revocation(root, toAlice))
      assert.deepStrictEqual([yield* put(old), yield* read("/a/x")], ["Outdated", undefined])
    }))

  it.effect("older tombstones with shorter chains do not displace the newest one", () =>
    Effect.gen(function*() {
      const { calls, put, read } = yield* node()
      for (let at = 0; at < Limits.sparesMax; at++) {
        yield* put(signed(entity(20 + at), "/a/x", undefined, [grant(root, entity(20 + at), "/a/**")], 1 + at))
      }
      const [old, ended] = [signed(alice, "/a/x", "deleted", [toAlice], 10), grant(root, carol, "/a/**")]
      const writes = [
        old,
        signed(bob, "/a/x", undefined, [toAlice, toBob], 11),
        signed(carol, "/a/x", "v", [ended], 12)
      ]
      assert.deepStrictEqual(yield* Effect.forEach(writes, put), ["ok", "ok", "ok"])
      yield* calls.putRevocation(revocation(root, ended))
      assert.deepStrictEqual([yield* put(old), yield* read("/a/x")], ["Outdated", undefined])
    }))

  it.effect("the status waits until the changes in its digests are stored", () =>
    Effect.gen(function*() {
      const [stored, open] = [yield* memory, Latch.makeUnsafe(true)]
      const { calls, put } = yield* node({ storage: { ...stored, write: (rows) => open.whenOpen(stored.write(rows)) } })
      open.closeUnsafe()
      yield* Effect.andThen(Effect.forkChild(put(good)), settle)
      const status = yield* Effect.tap(Effect.forkChild(calls.status), settle)
      assert.isUndefined(status.pollUnsafe())
      open.openUnsafe()
      assert.strictEqual((yield* Fiber.join(status)).keyCount, 1)
    }))

  it.effect("at the limit of keys, a hidden key makes room, and then only new keys are refused", () =>
    Effect.gen(function*() {
      const { calls, put, replica, storage } = yield* node()
      const { entries } = replica.content.values
      Object.defineProperty(entries, "size", { get: () => Limits.keysMax - 1 + [...entries].length })
      const ended = grant(root, alice, "/**")
      assert.strictEqual(yield* put(signed(alice, "/hidden", "1", [ended])), "ok")
      yield* calls.putRevocation(revocation(root, ended))
      const writes = [signed(root, "/a", "1"), signed(root, "/b", "1"), signed(root, "/a", "2", [], start + 1)]
      assert.deepStrictEqual(yield* Effect.forEach(writes, put), ["ok", "Full", "ok"])
      assert.deepStrictEqual((yield* Stream.runCollect(Rows.heads(storage))).map(({ key }) => key), ["/a"])
    }))

  it.effect("damage that a read finds stops the replica", () =>
    Effect.gen(function*() {
      const { read, replica, storage } = yield* node()
      yield* storage.write([{ _tag: "Put", key: Buffer.from("h/k"), value: Buffer.of(1) }])
      assert.strictEqual(yield* outcome(read("/k")), "Unavailable")
      assert.include((yield* Effect.flip(replica.running)).message, "move its gossip directory away")
    }))

  it.effect("that of another root is refused", () =>
    Effect.gen(function*() {
      const storage = yield* Effect.tap(memory, (storage) => Rows.claim(storage, alice.publicKey))
      assert.include((yield* Effect.flip(node({ storage }))).message, "belongs to the root")
    }))

  it.effect("10 000 writes pass without a peer, with stuck subscribers and with filtered watches", () =>
    Effect.gen(function*() {
      const { calls, client, fill } = yield* node({ peers: {}, signatures: trusting })
      const stuck: Array<Stream.Stream<unknown, unknown>> = [
        calls.subscribeKeyVer("/k/0"),
        calls.listKeys({ watch: true }),
        client.subscribeList()
      ]
      for (const stream of stuck) yield* Effect.forkChild(Stream.runForEach(stream, () => Effect.never))
      const filtered = yield* record(
        Stream.map(calls.listKeys({ filters: ["/*/9999"], watch: true }), ({ key }) => key)
      )
      yield* fill("/k", 10_000)
      assert.strictEqual((yield* client.list()).length, 10_000)
      assert.deepStrictEqual(yield* filtered.next, ["", "/k/9999"])
    }))
})
