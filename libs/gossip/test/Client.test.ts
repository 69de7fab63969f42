import { assert, describe, it } from "@effect/vitest"
import { Deferred, Effect, Exit, Fiber, Latch, Scope, Stream } from "effect"
import { hex, sha256 } from "../src/Bytes.ts"
import * as GossipClient from "../src/client/GossipClient.ts"
import type { Built, Calls } from "../src/control/Calls.ts"
import { GossipError } from "../src/GossipError.ts"
import * as Limits from "../src/Limits.ts"
import { node, outcome, pass, record, settle, text, trusting } from "./nodes.ts"
import { alice, forged, grant, root, signed, start, stranger } from "./signing.ts"

const down = new GossipError({ reason: "Unavailable", message: "down" })
const clientOf = (...members: Array<Calls["Service"]>) => GossipClient.make(root.publicKey, members)

/** A connection whose streams can be cut and counted. */
const line = (calls: Calls["Service"]) => {
  let lost = Deferred.makeUnsafe<never, GossipError>()
  const counts = { opened: 0, closed: 0 }
  const through = <A>(stream: Stream.Stream<A, GossipError>) =>
    Deferred.isDoneUnsafe(lost) ? Stream.fail(down) : stream.pipe(
      Stream.onStart(Effect.sync(() => counts.opened++)),
      Stream.ensuring(Effect.sync(() => counts.closed++)),
      Stream.interruptWhen(Deferred.await(lost))
    )
  return {
    counts,
    cut: Effect.suspend(() => Effect.andThen(Deferred.fail(lost, down), settle)),
    mend: Effect.andThen(Effect.sync(() => lost = Deferred.makeUnsafe()), pass(2 * Limits.reconnectMillis)),
    calls: {
      ...calls,
      subscribeKeyVer: (key) => through(calls.subscribeKeyVer(key)),
      listKeys: (options) => through(calls.listKeys(options))
    } satisfies Calls["Service"]
  }
}

const states = (stream: Stream.Stream<GossipClient.KeyState, GossipError>) =>
  record(
    Stream.map(
      stream,
      ({ dirty, hasValue, value }) => `${hasValue ? text(value) ?? "absent" : "unknown"}${dirty ? ", dirty" : ""}`
    )
  )

describe("subscriptions", () => {
  it.effect("value, has-value and dirty through changes and reconnects", () =>
    Effect.gen(function*() {
      const { calls, client: writer } = yield* node()
      const { cut, mend, ...connection } = line(calls)
      const client = yield* clientOf(connection.calls)
      assert.deepStrictEqual(yield* (yield* states(client.subscribe("/none"))).next, ["unknown, dirty", "absent"])
      yield* writer.set(root, "/k", "1")
      const { next } = yield* states(client.subscribe("/k"))
      assert.deepStrictEqual(yield* next, ["unknown, dirty", "1"])
      yield* writer.set(root, "/k", "2")
      assert.deepStrictEqual(yield* next, ["1, dirty", "2"])
      const wary = yield* states(client.subscribe("/k", { dirtyOnDisconnect: true }))
      yield* Effect.all([cut, mend])
      assert.deepStrictEqual(yield* next, [])
      assert.deepStrictEqual(yield* wary.next, ["unknown, dirty", "2", "2, dirty", "2"])
      yield* Effect.all([cut, writer.set(root, "/k", "3"), mend])
      assert.deepStrictEqual(yield* next, ["2, dirty", "3"])
      yield* writer.delete(root, "/k")
      assert.deepStrictEqual(yield* next, ["3, dirty", "absent"])
    }))

  it.effect("those of one key share a watch, which ends a little after the last; closing ends all", () =>
    Effect.gen(function*() {
      const { calls, counts } = line((yield* node()).calls)
      const scope = yield* Scope.make()
      const client = yield* Scope.provide(clientOf(calls), scope)
      const [one, two] = [yield* states(client.subscribe("/k")), yield* states(client.subscribe("/k"))]
      assert.deepStrictEqual(yield* two.next, ["absent"])
      yield* Effect.all([Fiber.interrupt(one.fiber), pass(3000), Fiber.interrupt(two.fiber), pass(1000)])
      assert.deepStrictEqual(counts, { opened: 1, closed: 0 })
      yield* pass(Limits.lingerMillis)
      assert.deepStrictEqual(counts, { opened: 1, closed: 1 })
      const { fiber } = yield* states(client.subscribe("/k"))
      yield* Effect.andThen(Scope.close(scope, Exit.void), Fiber.join(fiber))
      assert.deepStrictEqual(counts, { opened: 2, closed: 2 })
    }))

  it.effect("they fail over and keep their state, and a released connection calls back once", () =>
    Effect.gen(function*() {
      const { calls, client: writer } = yield* node()
      const client = yield* clientOf()
      const lines = [line(calls), line(calls), line(calls)]
      const released: Array<string> = []
      const added = yield* Effect.forEach(
        lines,
        ({ calls }, at) =>
          client.addConnection(calls, (error) => Effect.sync(() => void released.push(`${at} ${error?.message}`)))
      )
      yield* Effect.andThen(writer.set(root, "/k", "1"), states(client.subscribe("/other")))
      const { next } = yield* states(client.subscribe("/k"))
      yield* Effect.all([
        lines[0]!.cut,
        added[0]!.release,
        added[1]!.release,
        added[1]!.release,
        writer.set(root, "/k", "2")
      ])
      assert.deepStrictEqual(yield* next, ["unknown, dirty", "1", "1, dirty", "2"])
      assert.deepStrictEqual([released, lines[2]!.counts.opened], [["0 down", "1 undefined"], 2])
    }))

  it.effect("they leave a member that is frozen", () =>
    Effect.gen(function*() {
      const { calls } = yield* node()
      const client = yield* clientOf(
        { ...calls, subscribeKeyVer: () => Stream.never, status: Effect.fail(down) },
        calls
      )
      const { next } = yield* states(client.subscribe("/k"))
      assert.deepStrictEqual(yield* Effect.andThen(pass(Limits.probeMillis), next), ["unknown, dirty", "absent"])
    }))

  it.effect("a list gives a snapshot, then Add, Update and Remove, also after a reconnect", () =>
    Effect.gen(function*() {
      const { calls, client: writer } = yield* node()
      const { cut, mend, ...connection } = line(calls)
      const [one, two] = [hex(sha256("1")), hex(sha256("2"))]
      yield* Effect.all([writer.set(root, "/a", "1"), writer.set(root, "/same", "1")])
      const { next } = yield* record((yield* clientOf(connection.calls)).subscribeList())
      yield* Effect.all([
        writer.set(root, "/b", "1"),
        settle,
        cut,
        writer.delete(root, "/a"),
        writer.set(root, "/b", "2"),
        mend
      ])
      assert.deepStrictEqual(yield* next, [
        { _tag: "Snapshot", hashes: new Map([["/a", one], ["/same", one]]) },
        { _tag: "Add", key: "/b", hash: one },
        { _tag: "Remove", key: "/a" },
        { _tag: "Update", key: "/b", hash: two }
      ])
    }))

  it.effect("a slow subscriber of a list gets a new snapshot in place of its backlog", () =>
    Effect.gen(function*() {
      const { client, fill } = yield* node({ signatures: trusting })
      const reading = yield* Latch.make()
      const { next } = yield* record(Stream.tap(client.subscribeList(), () => reading.await))
      yield* Effect.all([fill("/k", 2000), settle, reading.open])
      assert.deepStrictEqual((yield* next).map((event) => event._tag === "Snapshot" && event.hashes.size), [0, 2000])
    }))
})

describe("a dishonest member", () => {
  it.effect("cannot pass off a value, and the next member is asked", () =>
    Effect.gen(function*() {
      const { calls, put } = yield* node()
      const given = grant(root, alice, "/*")
      const right = signed(alice, "/k", "v", [given])
      yield* put(right)
      for (
        const lie of [
          forged(right),
          { ...right, value: Buffer.from("w") },
          { ...right, grants: [forged(given)] },
          { ...right, grants: [grant(root, alice, "/k", { time: 1, expiry: start - 10_000 })] },
          signed(alice, "/other", "v", [given]),
          signed(stranger, "/k", "v", [given])
        ]
      ) {
        const liar = { ...calls, getKey: () => Effect.succeed(lie) }
        const client = yield* clientOf(liar)
        assert.strictEqual(yield* outcome(client.get("/k")), "Untrusted")
        assert.strictEqual(yield* outcome(Stream.runDrain(client.subscribe("/k"))), "Untrusted")
        assert.strictEqual(yield* outcome((yield* clientOf(liar, calls)).get("/k")), "ok")
      }
    }))

  it.effect("cannot list a forged grant", () =>
    Effect.gen(function*() {
      const client = yield* clientOf({
        ...(yield* node()).calls,
        getGrants: () => Effect.succeed([forged(grant(root, alice, "/k"))])
      })
      assert.strictEqual(yield* outcome(client.grants()), "Untrusted")
    }))

  it.effect("cannot keep an expired value in a subscription, while a renewed one stays clean", () =>
    Effect.gen(function*() {
      const { calls, client, put } = yield* node()
      const value = signed(alice, "/k", "v", [grant(root, alice, "/k", { expiry: start + 1000 })])
      yield* put(value)
      const lied = yield* states((yield* clientOf({ ...calls, getKey: () => Effect.succeed(value) })).subscribe("/k"))
      const honest = yield* states(client.subscribe("/k"))
      yield* Effect.andThen(calls.putGrants([grant(root, alice, "/k")]), pass(16_000))
      assert.strictEqual(yield* outcome(Fiber.join(lied.fiber)), "Untrusted")
      assert.deepStrictEqual(yield* honest.next, ["unknown, dirty", "v"])
    }))

  it.effect("gets no signature for another key, value or time", () =>
    Effect.gen(function*() {
      const { calls } = yield* node()
      const lies: Array<Partial<Built>> = [
        { key: "/x" },
        { value: Buffer.from("w") },
        { value: undefined },
        { time: start + 60_000 },
        { time: 1 }
      ]
      for (const lie of lies) {
        const client = yield* clientOf({
          ...calls,
          buildTransaction: (signer, write) =>
            Effect.map(calls.buildTransaction(signer, write), (built) => ({ ...built, ...lie }))
        })
        assert.strictEqual(yield* outcome(client.set(root, "/k", "v")), "Untrusted")
      }
      assert.strictEqual((yield* calls.status).keyCount, 0)
    }))
})

it.effect("a write whose answer was lost goes to the next member unchanged, or is reported as unknown", () =>
  Effect.gen(function*() {
    const [a, b] = [yield* node(), yield* node()]
    const lost = Effect.fail(new GossipError({ reason: "Unknown", message: "lost" }))
    const lossy: Calls["Service"] = { ...a.calls, putTransaction: (value) => Effect.andThen(a.put(value), lost) }
    yield* (yield* clientOf(lossy, b.calls)).set(root, "/k", "v")
    assert.deepStrictEqual(a.replica.digests(), b.replica.digests())
    yield* b.stop
    assert.strictEqual(yield* outcome((yield* clientOf(lossy, b.calls)).set(root, "/k", "w")), "Unknown")
  }))

it.effect("the next write of a client is later than its last, also at a member that lacks the last", () =>
  Effect.gen(function*() {
    const [a, b] = [yield* node(), yield* node()]
    const client = yield* clientOf(a.calls, b.calls)
    const [first, , second] = yield* Effect.all([client.set(root, "/k", "1"), a.stop, client.set(root, "/k", "2")])
    assert.isAbove(second.time, first.time)
  }))
