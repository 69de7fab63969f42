import { assert, describe, it, vi } from "@effect/vitest"
import { Effect, Fiber, Result, Stream } from "effect"
import { TestClock } from "effect/testing"
import { decode, sha256 } from "../src/Bytes.ts"
import * as Limits from "../src/Limits.ts"
import { Tally } from "../src/sync/Initiator.ts"
import * as Messages from "../src/sync/Messages.ts"
import { node, type Options, outcome, pass, record, settle, trusting, Wires } from "./nodes.ts"
import { alice, bob, entity, grant, passOn, revocation, root, signed, start } from "./signing.ts"

const pair = Effect.fnUntraced(function*(options: Options & { gossips?: boolean } = {}) {
  const wires = new Wires()
  const a = yield* node({ ...options, wires, name: "a", ...options.gossips && { peers: { b: 1 } } })
  const b = yield* node({ ...options, wires, name: "b", ...options.gossips && { peers: { a: 1 } } })
  const once = Effect.suspend(() => {
    const tally = new Tally()
    return Effect.map(
      outcome(a.sessions.once("b", tally)),
      (end) => [end, tally.receivedCount, tally.sentCount] as const
    )
  })
  return { a, b, wires, once, assertEqual: () => assert.deepStrictEqual(a.replica.digests(), b.replica.digests()) }
})

describe("a session", () => {
  it.effect("moves 1000 differences in each direction", () =>
    Effect.gen(function*() {
      const { a, assertEqual, b, once } = yield* pair({ signatures: trusting })
      yield* Effect.all([a.fill("/a", 500), a.fill("/x", 500, 2), a.fill("/y", 500, 1)])
      yield* Effect.all([b.fill("/b", 500), b.fill("/x", 500, 1), b.fill("/y", 500, 2)])
      assert.deepStrictEqual(yield* once, ["ok", 1000, 1000])
      assertEqual()
    }))

  it.effect("goes on where the last one broke off, and finds one difference with few bytes", () =>
    Effect.gen(function*() {
      const { assertEqual, b, once, wires } = yield* pair({ signatures: trusting })
      yield* b.fill("/k", 5000)
      wires.isCut = () => wires.channelBytes > 400_000
      const [end, count] = yield* once
      assert.deepStrictEqual([end, count > 1000], ["Unavailable", true])
      wires.isCut = () => false
      assert.deepStrictEqual(yield* once, ["ok", 5000 - count, 0])
      wires.channelBytes = 0
      assert.deepStrictEqual(yield* Effect.andThen(b.fill("/new", 1), once), ["ok", 1, 0])
      assert.isBelow(wires.channelBytes, 2000)
      assertEqual()
    }).pipe(withTime))

  it.effect("brings the rules first, in the order of their chains, and values of the largest size", () =>
    Effect.gen(function*() {
      for (const side of ["a", "b"] as const) {
        const both = yield* pair({ signatures: trusting })
        const { calls, client } = both[side]
        for (let depth = 1; depth <= 8; depth++) {
          yield* calls.putGrants([grant(entity(depth), entity(depth + 1), "/**", passOn)])
        }
        const issuer = entity(8)
        for (let at = 0; at < 600; at++) yield* calls.putGrants([grant(issuer, bob, `/${at}`)])
        for (const key of ["/x", "/y", "/z"]) yield* client.set(entity(9), key, new Uint8Array(Limits.valueBytesMax))
        yield* both.once
        both.assertEqual()
      }
    }))

  it.effect("brings the tombstone to a lagging member, and never the old value back", () =>
    Effect.gen(function*() {
      const { a, b, once } = yield* pair()
      const old = signed(root, "/k", "v")
      yield* Effect.all([a.put(old), once, b.client.delete(root, "/k"), once])
      assert.deepStrictEqual(
        [yield* a.put(old), yield* a.read("/k"), yield* b.read("/k")],
        ["Outdated", undefined, undefined]
      )
    }))

  it.effect("offers a value that was ahead again later", () =>
    Effect.gen(function*() {
      const { a, b, once } = yield* pair()
      yield* Effect.andThen(b.put(signed(root, "/k", "v", [], start + 10_000)), TestClock.setTime(start - 500))
      assert.include((yield* a.sessions.sync("b")).refusal, "ahead")
      assert.deepStrictEqual(yield* Effect.andThen(pass(500), once), ["ok", 1, 0])
    }))

  it.effect("moves the largest value in each direction over a link that takes 40 s for it", () =>
    Effect.gen(function*() {
      for (const side of ["a", "b"] as const) {
        const both = yield* pair()
        both.wires.bytesPerMilli = 26
        yield* both[side].client.set(root, "/k", new Uint8Array(Limits.valueBytesMax))
        yield* withTime(both.once)
        both.assertEqual()
      }
    }))

  it.effect("keeps to its rate", () =>
    Effect.gen(function*() {
      const { b, once, wires } = yield* pair()
      for (let at = 0; at < 24; at++) yield* b.client.set(root, `/${at}`, new Uint8Array(Limits.valueBytesMax))
      const session = yield* Effect.forkChild(once)
      yield* Effect.repeat(settle, { times: 5 })
      assert.isAtMost(wires.channelBytes, Limits.syncBytesPerSecond)
      assert.deepStrictEqual(yield* withTime(Fiber.join(session)), ["ok", 24, 0])
    }))

  it.effect("ends after 5 s of silence", () =>
    Effect.gen(function*() {
      const { sessions } = yield* node()
      const session = yield* Effect.forkChild(Effect.flip(sessions.sync("silent")))
      yield* pass(4900)
      assert.isUndefined(session.pollUnsafe())
      yield* pass(100)
      assert.include((yield* Fiber.join(session)).message, "silent for 5 s")
    }))

  it.effect("a member serves one for each peer, and four in all", () =>
    Effect.gen(function*() {
      const { once, wires } = yield* pair()
      const isBusy = Effect.fnUntraced(function*(name: string) {
        const { receive, send } = yield* wires.of(name).dial("b", "tree")
        yield* send(Messages.encode(Messages.hello, {}))
        return Result.getOrThrow(decode(yield* receive, Messages.hello.answer.read)).isBusy
      })
      assert.deepStrictEqual(yield* Effect.forEach("ccdefg", isBusy), [false, true, false, false, false, true])
      assert.strictEqual((yield* once)[0], "Busy")
      assert.strictEqual((yield* Effect.andThen(pass(5000), once))[0], "ok")
    }))

  it.effect("a member that stalls under the names of a pair does not keep it apart", () =>
    Effect.gen(function*() {
      const { once, wires } = yield* pair()
      for (const [name, to] of ["ab", "ba"]) {
        yield* (yield* wires.of(name!).dial(to!, "tree")).send(Messages.encode(Messages.hello, {}))
      }
      assert.strictEqual((yield* Effect.andThen(settle, once))[0], "Busy")
      assert.strictEqual((yield* Effect.andThen(pass(Limits.placeMillis), once))[0], "ok")
    }))

  it.effect("keeps its place while the pieces of a large value move", () =>
    Effect.gen(function*() {
      for (const side of ["a", "b"] as const) {
        const both = yield* pair()
        both.wires.bytesPerMilli = 100
        yield* both[side].client.set(root, "/k", new Uint8Array(Limits.valueBytesMax))
        const session = yield* Effect.forkChild(both.once)
        yield* pass(2 * Limits.placeMillis)
        for (const name of "cdef") {
          yield* (yield* both.wires.of(name).dial("b", "tree")).send(Messages.encode(Messages.hello, {}))
        }
        assert.strictEqual((yield* withTime(Fiber.join(session)))[0], "ok")
      }
    }))

  it.effect("the answering side ends it after 5 s of silence, and after 30 s in all", () =>
    Effect.gen(function*() {
      const { wires } = yield* pair()
      for (const [gapMillis, answerCount] of [[5100, 1], [4000, 8]] as const) {
        const { receive, send } = yield* wires.of("a").dial("b", "tree")
        const { next } = yield* record(Stream.fromEffectRepeat(receive))
        yield* Effect.replicateEffect(
          Effect.all([send(Messages.encode(Messages.hello, {})), settle, TestClock.adjust(gapMillis), settle]),
          10
        )
        assert.strictEqual((yield* next).length, answerCount)
      }
    }))

  it.effect("of two members that dial each other at once, one goes on", () =>
    Effect.gen(function*() {
      const { a, b } = yield* pair()
      const both = [a.sessions.once("b", new Tally()), b.sessions.once("a", new Tally())]
      assert.deepStrictEqual(yield* Effect.forEach(both, outcome, { concurrency: 2 }), ["ok", "Busy"])
    }))
})

describe("gossip", () => {
  it.effect("pushes values and revocations at once, without a session", () =>
    Effect.gen(function*() {
      const { a, b, wires } = yield* pair({ gossips: true })
      const given = grant(root, alice, "/k")
      yield* Effect.andThen(a.put(signed(alice, "/k", "v", [given])), settle)
      assert.strictEqual(yield* b.read("/k"), "v")
      yield* Effect.andThen(a.client.revoke(root, given), settle)
      assert.deepStrictEqual([yield* b.read("/k"), wires.dials], [undefined, []])
    }))

  it.effect("a member that offers a value under a revoked grant gets the revocation, and applies it", () =>
    Effect.gen(function*() {
      const { a, b, wires } = yield* pair({ gossips: true })
      const chain = [grant(root, alice, "/k", passOn), grant(alice, bob, "/k")]
      yield* Effect.andThen(a.calls.putGrants(chain), settle)
      wires.isCut = () => true
      yield* b.calls.putRevocation(revocation(root, chain[0]!))
      wires.isCut = () => false
      yield* Effect.andThen(a.client.set(bob, "/k", "v"), settle)
      assert.deepStrictEqual([yield* a.read("/k"), wires.dials], [undefined, []])
    }))

  it.effect("a revocation whose push was lost arrives while all sessions are blocked", () =>
    Effect.gen(function*() {
      const { a, assertEqual, wires } = yield* pair({ gossips: true })
      wires.servers.clear()
      wires.isCut = () => true
      yield* a.calls.putRevocation(revocation(root, grant(root, alice, "/k")))
      wires.isCut = () => false
      yield* pass(Limits.sweepMillis + 1000)
      assertEqual()
    }))

  it.effect("converges without any packet", () =>
    Effect.gen(function*() {
      const { a, assertEqual, wires } = yield* pair({ gossips: true })
      wires.receivers.clear()
      yield* Effect.andThen(a.client.set(root, "/k", "v"), pass(Limits.blindSweepMillis + 1000))
      assertEqual()
    }))

  it.effect("two sides with 1000 writes each converge after healing, without a new write", () =>
    Effect.gen(function*() {
      const { a, assertEqual, b, wires } = yield* pair({ gossips: true, signatures: trusting })
      wires.isCut = () => true
      yield* Effect.all([a.fill("/a", 1000), b.fill("/b", 1000), pass(2000)])
      wires.isCut = () => false
      yield* pass(Limits.sweepMillis + 1000)
      assertEqual()
      assert.strictEqual((yield* a.calls.status).keyCount, 2000)
    }))

  it.effect("digests go out at the start and after changes, at most once a second", () =>
    Effect.gen(function*() {
      const { a, wires } = yield* pair({ gossips: true })
      const count = (type: number) =>
        wires.packets.filter((packet) => packet.from === "a" && packet.type === type).length
      yield* pass(1500)
      assert.deepStrictEqual([count(Messages.announce.type), count(Messages.differs.type)], [1, 0])
      yield* Effect.repeat(Effect.andThen(a.client.set(root, "/k", "v"), pass(100)), { times: 19 })
      assert.strictEqual(count(Messages.announce.type), 3)
    }))

  it.effect("a member computes no digests without a peer, and announces them to one that comes or returns", () =>
    Effect.gen(function*() {
      const [wires, peers] = [new Wires(), {} as Record<string, number>]
      const { replica } = yield* node({ wires, peers })
      const digests = vi.spyOn(replica.content, "digests")
      yield* pass(1000)
      assert.strictEqual(digests.mock.calls.length, 0)
      peers.b = 1
      yield* pass(Limits.answersMillis)
      const announcement = { from: "a", to: "b", type: Messages.announce.type }
      assert.deepStrictEqual(wires.packets, [announcement])
      delete peers.b
      yield* pass(Limits.announceMillis)
      peers.b = 1
      yield* pass(Limits.announceMillis)
      assert.deepStrictEqual(wires.packets, [announcement, announcement])
    }))

  it.effect("of the members that differ, the nearest come first, two at a time", () =>
    Effect.gen(function*() {
      const wires = new Wires()
      const peers = { far: 90, near: 1, middle: 20 }
      yield* node({ wires, peers })
      const differs = Messages.encode(Messages.differs, { rules: sha256("x"), values: sha256("y") })
      for (const name of Object.keys(peers)) wires.of(name).send("a", "tree", differs)
      yield* pass(1000)
      assert.deepStrictEqual(wires.dials, ["near", "middle"])
      yield* pass(5000)
      assert.deepStrictEqual(wires.dials, ["near", "middle", "far"])
    }))

  it.effect("a member starts no third session while two receive a large value", () =>
    Effect.gen(function*() {
      const wires = new Wires()
      wires.bytesPerMilli = 100
      const peers = { far: 90, near: 1, middle: 20 }
      const value = signed(root, "/k", "v".repeat(Limits.valueBytesMax))
      yield* node({ wires, peers })
      for (const name of Object.keys(peers)) {
        const { put, replica } = yield* node({ wires, name })
        yield* put(value)
        wires.of(name).send("a", "tree", Messages.encode(Messages.differs, replica.digests()))
      }
      yield* pass(3 * Limits.placeMillis)
      assert.deepStrictEqual(wires.dials, ["near", "middle"])
    }))
})

/** Runs the test clock meanwhile. */
function withTime<A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
  return Effect.raceFirst(effect, Effect.forever(pass(100)))
}
