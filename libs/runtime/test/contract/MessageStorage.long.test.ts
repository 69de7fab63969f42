/**
 * The contract of Effect's `MessageStorage`, as `Sharding` uses it: the owner of a shard claims a request before it answers. The
 * suite does not ask for acknowledged chunks, or for signals to a request that is not due, because dkv drops both.
 * `Differences.test.ts` has the cases in which the two stores disagree.
 */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Option } from "effect"
import { virtually } from "./Backends.ts"
import { backends, moment, shard } from "./Cluster.ts"
import { address, idOf, make, type Messages, textOf } from "./Messages.ts"

describe.each(Object.entries(backends))("MessageStorage on %s", (_, backend) => {
  const test = (name: string, body: (messages: Messages) => Effect.Effect<void, unknown>) =>
    it.effect(name, () => virtually(Effect.flatMap(make(backend), body)))

  test(
    "a request arrives whole",
    Effect.fnUntraced(function*({ owner, send, shards }) {
      const sent = yield* send("ü/\u0000", { to: address("a/%2F", 2, "Some/Type") })
      yield* moment
      const [message, ...others] = yield* owner.messages.unprocessedMessages(shards)
      assert.isEmpty(others)
      assert(message?._tag === "IncomingRequest" && Option.isNone(message.lastSentReply))
      const { address: to, headers, payload, requestId, sampled, spanId, tag, traceId } = message.envelope
      assert.deepStrictEqual(
        [String(to), headers["user"], payload, requestId, tag, traceId, spanId, sampled],
        [String(sent.envelope.address), "ann", { text: "ü/\u0000" }, idOf(sent), "Ask", "trace", "span", true]
      )
    })
  )

  test(
    "requests are claimed once, in the order of saving",
    Effect.fnUntraced(function*({ claim, send }) {
      for (const text of ["c", "a", "b"]) yield* send(text, { to: address(text) })
      assert.deepStrictEqual([yield* claim(), yield* claim()], [["c", "a", "b"], []])
    })
  )

  test(
    "a read claims only what its shards, addresses and limit select",
    Effect.fnUntraced(function*({ claim, send }) {
      for (const text of ["a1", "b1", "a2", "b2"]) yield* send(text, { to: address(text[0]!) })
      yield* send("far", { to: address("c", 2) })
      assert.isEmpty(yield* claim({ addresses: [address("b", 1, "Other")] }))
      assert.deepStrictEqual(yield* claim({ addresses: [address("b")], limit: 1 }), ["b1"])
      assert.deepStrictEqual(yield* claim({}, [shard(2)]), ["far"])
      assert.deepStrictEqual([yield* claim({ limit: 2 }), yield* claim()], [["a1", "a2"], ["b2"]])
    })
  )

  test(
    "a reset gives up the claims that it names, and brings no finished request back",
    Effect.fnUntraced(function*({ answer, claim, owner: { messages }, send }) {
      const [done, a1] = [yield* send("done"), yield* send("a1")]
      yield* Effect.all([send("a2"), send("b", { to: address("b") }), send("far", { to: address("c", 2) }), claim()])
      yield* answer(done, "yes")
      yield* messages.resetRequests([idOf(a1), idOf(done)])
      assert.deepStrictEqual(yield* claim(), ["a1"])
      yield* messages.resetAddress(address("e"))
      assert.deepStrictEqual(yield* claim(), ["a1", "a2"])
      yield* messages.resetShards([shard(1)])
      assert.sameMembers(yield* claim(), ["a1", "a2", "b"])
    })
  )

  test(
    "the next owner of a shard gets the unfinished requests",
    Effect.fnUntraced(function*({ answer, claim, describe, owner, send, sender, shards }) {
      const [done] = yield* Effect.all([send("done"), send("claimed"), claim(), send("new")])
      yield* answer(done, "yes")
      yield* owner.runners.releaseAll(owner.runner.address)
      yield* sender.runners.acquire(sender.runner.address, shards)
      yield* Effect.andThen(sender.messages.resetShards(shards), moment)
      assert.deepStrictEqual((yield* sender.messages.unprocessedMessages(shards)).map(describe), ["claimed", "new"])
    })
  )

  test(
    "a read by id ignores claims, makes none, and leaves out what is finished or not due",
    Effect.fnUntraced(function*({ answer, claim, describe, owner, send }) {
      const [done, claimed] = yield* Effect.all([send("done"), send("claimed"), claim()])
      const [fresh, late] = [yield* send("new"), yield* send("late", { at: (yield* Clock.currentTimeMillis) + 1e6 })]
      yield* Effect.andThen(answer(done, "yes"), moment)
      const found = yield* owner.messages.unprocessedMessagesById([late, fresh, claimed, done].map(idOf))
      assert.deepStrictEqual([found.map(describe), yield* claim()], [["claimed", "new"], ["new"]])
    })
  )

  test(
    "a delayed request is claimed from its time on",
    Effect.fnUntraced(function*({ claim, send }) {
      const now = yield* Clock.currentTimeMillis
      yield* Effect.all([send("late", { at: now + 1000 }), send("past", { at: now - 1000 })])
      assert.deepStrictEqual(yield* claim(), ["past"])
      yield* Effect.sleep(1000)
      assert.deepStrictEqual(yield* claim(), ["late"])
    })
  )

  test(
    "a final reply is found by its request",
    Effect.fnUntraced(function*({ answer, claim, replies, send, sender }) {
      const [a, b] = yield* Effect.all([send("a"), send("b"), claim()])
      const id = yield* answer(a, "yes")
      assert.deepStrictEqual([yield* replies(a, b), yield* replies(b)], [["yes"], []])
      assert.deepStrictEqual(yield* sender.messages.repliesForUnfiltered([idOf(a), idOf(b)]), [
        { _tag: "WithExit", id: String(id), requestId: String(idOf(a)), exit: { _tag: "Success", value: "yes" } }
      ])
    })
  )

  test(
    "a known primary key gives the first request and its last reply",
    Effect.fnUntraced(function*({ answer, claim, request, send, sender: { messages } }) {
      const key = "a/b"
      const again = Effect.map(
        Effect.suspend(() => messages.saveRequest(request("again", { key }))),
        (saved) =>
          saved._tag === "Duplicate" && [saved.originalId, ...Option.toArray(saved.lastReceivedReply).map(textOf)]
      )
      const find = (id: string) => messages.requestIdForPrimaryKey({ address: address("e"), tag: "Ask", id })
      const first = yield* send("first", { key })
      yield* Effect.all([send("entity", { key, to: address("f") }), send("tag", { key, tag: "Feed" })])
      yield* send("empty", { key: "" })
      assert.deepStrictEqual(yield* again, [idOf(first)])
      assert.sameMembers(yield* claim(), ["first", "entity", "tag", "empty"])
      yield* answer(first, "yes")
      assert.deepStrictEqual(yield* again, [idOf(first), "yes"])
      assert.deepStrictEqual([yield* find(key), yield* find("a")], [Option.some(idOf(first)), Option.none()])
      assert.isTrue(Option.isSome(yield* find("")))
    })
  )

  test(
    "one of many requests with a long primary key is saved",
    Effect.fnUntraced(function*({ claim, request, sender }) {
      const all = ["a", "b", "c"].map((text) => request(text, { key: "k".repeat(9000) }))
      const saved = yield* Effect.forEach(all, sender.messages.saveRequest, { concurrency: "unbounded" })
      assert.sameMembers(saved.map(({ _tag }) => _tag), ["Success", "Duplicate", "Duplicate"])
      assert.lengthOf(yield* claim(), 1)
    })
  )

  test(
    "a chunk is shown until it is acknowledged, and the owner gets the acknowledgement",
    Effect.fnUntraced(function*({ acknowledge, answer, chunk, claim, replies, send }) {
      const [feed] = yield* Effect.all([send("feed", { tag: "Feed" }), claim()])
      const first = yield* chunk(feed, 0)
      assert.deepStrictEqual(yield* replies(feed), ["chunk 0"])
      yield* acknowledge(feed, first)
      assert.deepStrictEqual([yield* replies(feed), yield* claim(), yield* claim()], [[], ["AckChunk feed"], []])
      yield* Effect.andThen(chunk(feed, 1), answer(feed, undefined))
      assert.deepStrictEqual(yield* replies(feed), ["chunk 1", "end"])
    })
  )

  test(
    "a stream is claimed again only after its acknowledgement, with its last chunk",
    Effect.fnUntraced(function*({ acknowledge, chunk, claim, owner, send, shards }) {
      const [feed] = yield* Effect.all([send("feed", { tag: "Feed" }), claim()])
      const id = yield* chunk(feed, 0)
      yield* owner.messages.resetShards(shards)
      assert.isEmpty(yield* claim())
      assert.isEmpty(yield* owner.messages.unprocessedMessagesById([idOf(feed)]))
      yield* Effect.andThen(acknowledge(feed, id), moment)
      const [message] = yield* owner.messages.unprocessedMessages(shards)
      assert(message?._tag === "IncomingRequest")
      assert.deepStrictEqual(
        Option.getOrUndefined(message.lastSentReply),
        { _tag: "Chunk", id: String(id), requestId: String(idOf(feed)), sequence: 0, values: ["chunk 0"] }
      )
    })
  )

  test(
    "an interrupt follows its request, also after a reset, until that is finished",
    Effect.fnUntraced(function*({ answer, claim, interrupt, owner, send, shards }) {
      const [a] = yield* Effect.all([send("a"), claim()])
      yield* interrupt(a)
      assert.deepStrictEqual(yield* claim(), ["Interrupt a"])
      yield* owner.messages.resetShards(shards)
      assert.deepStrictEqual(yield* claim(), ["a", "Interrupt a"])
      yield* Effect.all([answer(a, "yes"), interrupt(a), owner.messages.resetShards(shards)])
      assert.isEmpty(yield* claim())
    })
  )

  test(
    "clearReplies makes a request pending again without its interrupt, unless it expects another reply",
    Effect.fnUntraced(function*({ answer, claim, interrupt, replies, send, sender: { messages } }) {
      const [a] = yield* Effect.all([send("a", { key: "k" }), claim()])
      yield* Effect.andThen(interrupt(a), claim())
      const first = yield* answer(a, "first")
      yield* messages.clearReplies(idOf(a), { expectedReplyId: first })
      assert.deepStrictEqual([yield* replies(a), yield* claim()], [[], ["a"]])
      yield* messages.clearReplies(idOf(a), { expectedReplyId: first })
      assert.isEmpty(yield* claim())
      yield* answer(a, "second")
      yield* messages.clearReplies(idOf(a), { expectedReplyId: first })
      assert.deepStrictEqual([yield* replies(a), yield* claim()], [["second"], []])
      yield* messages.clearReplies(idOf(a))
      assert.deepStrictEqual([yield* replies(a), yield* claim()], [[], ["a"]])
    })
  )

  test(
    "requestsForAddress finds all requests of one entity and tag, in any shard",
    Effect.fnUntraced(function*({ answer, claim, send, sender }) {
      const [done] = yield* Effect.all([send("done"), claim()])
      yield* answer(done, "yes")
      const late = yield* send("late", { at: (yield* Clock.currentTimeMillis) + 1e6 })
      const moved = yield* send("moved", { to: address("e", 2), key: "k" })
      for (const to of [address("E"), address("e/Ask"), address("e", 1, "Other")]) yield* send("other", { to })
      yield* send("other", { tag: "Feed" })
      const found = yield* sender.messages.requestsForAddress({ address: address("e"), tag: "Ask" })
      assert.sameMembers(found.map(({ requestId }) => BigInt(requestId)), [done, late, moved].map(idOf))
    })
  )

  test(
    "clearAddress removes all of one entity, and what comes for it later is dropped",
    Effect.fnUntraced(function*({ answer, claim, interrupt, owner, replies, send, sender, shards }) {
      const [done, running] = yield* Effect.all([send("done", { key: "k" }), send("running"), claim()])
      yield* Effect.all([answer(done, "yes"), send("late", { at: (yield* Clock.currentTimeMillis) + 500 })])
      yield* Effect.all([send("moved", { to: address("e", 2) }), send("other", { to: address("e2") })])
      yield* sender.messages.clearAddress(address("e"))
      yield* Effect.all([answer(running, "too late"), interrupt(running), Effect.sleep(500)])
      yield* Effect.all([owner.messages.resetShards(shards), send("anew", { key: "k" })])
      assert.deepStrictEqual([yield* replies(done, running), yield* claim()], [[], ["other", "anew"]])
    })
  )

  test(
    "deleteProcessed removes old finished requests of one type, up to its limit",
    Effect.fnUntraced(function*({ answer, claim, replies, send, sender: { messages } }) {
      const old = [yield* send("a", { key: "k" }), yield* send("b"), yield* send("c")]
      const kept = [yield* send("type", { to: address("e", 1, "Type/Other") }), yield* send("young")] as const
      const [reset] = yield* Effect.all([send("reset"), send("running"), claim()])
      for (const request of [...old, kept[0], reset]) yield* answer(request, "old")
      yield* Effect.andThen(messages.clearReplies(idOf(reset)), moment)
      const completedBefore = yield* Clock.currentTimeMillis
      yield* answer(kept[1], "young")
      const remove = messages.deleteProcessed({ entityType: "Type", completedBefore, limit: 2 })
      assert.deepStrictEqual(yield* Effect.replicateEffect(remove, 3), [2, 1, 0])
      assert.sameMembers(yield* replies(...old, ...kept), ["old", "young"])
      yield* send("anew", { key: "k" })
      assert.deepStrictEqual(yield* claim(), ["reset", "anew"])
    })
  )

  test(
    "a transaction saves its reply and its requests, or nothing",
    Effect.fnUntraced(function*({ answer, claim, owner: { messages }, replies, request, send }) {
      const [a] = yield* Effect.all([send("a"), claim()])
      const handle = (text: string) =>
        Effect.all([
          answer(a, text),
          messages.saveRequest(request(text)),
          messages.saveRequest(request(text, { key: "k" }))
        ])
      const failure = yield* Effect.flip(messages.withTransaction(Effect.andThen(handle("lost"), Effect.fail("no"))))
      assert.deepStrictEqual([failure, yield* replies(a), yield* claim()], ["no", [], []])
      yield* messages.withTransaction(handle("kept"))
      assert.deepStrictEqual([yield* replies(a), yield* claim()], [["kept"], ["kept", "kept"]])
    })
  )

  test(
    "an inner transaction fails alone, and ends with the outer one",
    Effect.fnUntraced(function*({ claim, owner: { messages }, request }) {
      const save = (text: string) => messages.saveRequest(request(text, { key: text }))
      const failing = <A, E>(effect: Effect.Effect<A, E>) =>
        Effect.flip(messages.withTransaction(Effect.andThen(effect, Effect.fail("no"))))
      yield* failing(messages.withTransaction(save("lost with the outer")))
      const [, , again] = yield* messages.withTransaction(
        Effect.all([save("kept"), failing(save("lost alone")), messages.withTransaction(save("kept"))])
      )
      assert.deepStrictEqual([again._tag, yield* claim()], ["Duplicate", ["kept"]])
    })
  )
})
