/** The cases in which dkv's stores for the cluster could easily differ from those on SQL, with both results where they do. */
import { assert, it } from "@effect/vitest"
import { Clock, Effect, Option } from "effect"
import { virtually } from "./Backends.ts"
import { backends, moment, shard } from "./Cluster.ts"
import { address, idOf, make, type Messages, type RequestOptions } from "./Messages.ts"

/** Without a result of its own, dkv agrees with SQL. */
const compare = (
  name: string,
  { sql, dkv = sql }: { readonly sql: unknown; readonly dkv?: unknown },
  body: (messages: Messages) => Effect.Effect<unknown, unknown>
) =>
  it.effect(name, () =>
    virtually(Effect.gen(function*() {
      assert.deepStrictEqual(yield* Effect.flatMap(make(backends.SQLite), body), sql, "SQLite")
      assert.deepStrictEqual(yield* Effect.flatMap(make(backends.dkv), body), dkv, "dkv")
    })))

const claimed = ({ claim, send }: Messages, options?: RequestOptions) => Effect.tap(send("a", options), claim())

const rolledBack = ({ owner }: Messages, effect: Effect.Effect<unknown, unknown>) =>
  Effect.flip(owner.messages.withTransaction(Effect.andThen(effect, Effect.fail("no"))))

compare(
  "an unread interrupt of a request that has finished and was reset",
  { sql: ["a"] },
  Effect.fnUntraced(function*(m) {
    const a = yield* claimed(m)
    yield* Effect.all([m.interrupt(a), moment, m.answer(a, "yes"), m.sender.messages.clearReplies(idOf(a))])
    return yield* m.claim()
  })
)

compare(
  "an interrupt, in a read of another shard",
  { sql: [] },
  (m) => Effect.andThen(Effect.flatMap(claimed(m), m.interrupt), m.claim({}, [shard(2)]))
)

compare(
  "deleteProcessed with a limit of one, after the oldest request was reset",
  { sql: 1 },
  Effect.fnUntraced(function*(m) {
    const [a, b] = [yield* claimed(m), yield* claimed(m)]
    yield* Effect.all([m.answer(a, "yes"), m.answer(b, "yes"), m.sender.messages.clearReplies(idOf(a))])
    return yield* m.sender.messages.deleteProcessed({ entityType: "Type", completedBefore: Infinity, limit: 1 })
  })
)

compare(
  "a transaction saves two requests with one primary key at once",
  { sql: ["Success", "Duplicate"] },
  ({ owner: { messages }, request }) =>
    Effect.forEach(["a", "b"], (text) => messages.saveRequest(request(text, { key: "k" })), { concurrency: 2 }).pipe(
      Effect.map((results) => results.map(({ _tag }) => _tag)),
      messages.withTransaction
    )
)

compare(
  "a transaction looks for a primary key that it has saved",
  { sql: true },
  ({ owner: { messages }, request }) =>
    messages.saveRequest(request("a", { key: "k" })).pipe(
      Effect.andThen(messages.requestIdForPrimaryKey({ address: address("e"), tag: "Ask", id: "k" })),
      Effect.map(Option.isSome),
      messages.withTransaction
    )
)

compare(
  "the health of a runner that registers again",
  { sql: true },
  Effect.fnUntraced(function*({ owner: { runner, runners } }) {
    yield* Effect.all([runners.register(runner, false), runners.register(runner, true), moment])
    return (yield* runners.getRunners)[0]![1]
  })
)

compare(
  "a finished request without a primary key is saved again",
  { sql: [] },
  Effect.fnUntraced(function*(m) {
    const a = yield* claimed(m)
    // SQL refuses it.
    yield* Effect.andThen(m.answer(a, "yes"), Effect.result(m.sender.messages.saveRequest(a)))
    return yield* m.claim()
  })
)

compare(
  "clearReplies in a transaction that fails",
  { sql: ["yes"], dkv: [] },
  Effect.fnUntraced(function*(m) {
    const a = yield* claimed(m)
    yield* Effect.andThen(m.answer(a, "yes"), rolledBack(m, m.owner.messages.clearReplies(idOf(a))))
    return yield* m.replies(a)
  })
)

compare(
  "a chunk in a transaction that fails",
  { sql: [], dkv: ["chunk 0"] },
  Effect.fnUntraced(function*(m) {
    const a = yield* claimed(m, { tag: "Feed" })
    return yield* Effect.andThen(rolledBack(m, m.chunk(a, 0)), m.replies(a))
  })
)

compare(
  "an interrupt between the final reply and its reset",
  { sql: ["a", "Interrupt a"], dkv: ["a"] },
  Effect.fnUntraced(function*(m) {
    const a = yield* claimed(m)
    const expectedReplyId = yield* m.answer(a, "yes")
    yield* Effect.andThen(m.interrupt(a), m.sender.messages.clearReplies(idOf(a), { expectedReplyId }))
    return yield* m.claim()
  })
)

compare(
  "a chunk that is acknowledged after the final reply",
  { sql: ["end"], dkv: ["chunk 0", "end"] },
  Effect.fnUntraced(function*(m) {
    const a = yield* claimed(m, { tag: "Feed" })
    const id = yield* m.chunk(a, 0)
    yield* Effect.andThen(m.answer(a, undefined), m.acknowledge(a, id))
    return yield* m.replies(a)
  })
)

compare(
  "an interrupt while a chunk is not acknowledged",
  { sql: [], dkv: ["Interrupt a"] },
  Effect.fnUntraced(function*(m) {
    const a = yield* claimed(m, { tag: "Feed" })
    return yield* Effect.andThen(Effect.all([m.chunk(a, 0), m.interrupt(a)]), m.claim())
  })
)

compare(
  "clearReplies of a request that is running",
  { sql: ["a"], dkv: [] },
  (m) => Effect.andThen(Effect.flatMap(claimed(m), (a) => m.sender.messages.clearReplies(idOf(a))), m.claim())
)

compare(
  "the order of delayed requests that are both due",
  { sql: ["later", "earlier"], dkv: ["earlier", "later"] },
  Effect.fnUntraced(function*({ claim, send }) {
    const now = yield* Clock.currentTimeMillis
    yield* Effect.all([send("later", { at: now + 400 }), send("earlier", { at: now + 200 }), Effect.sleep(400)])
    return yield* claim()
  })
)
