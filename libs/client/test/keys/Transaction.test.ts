/** Transactions of a client, on a member with its data on disk. */
import { Client, Transaction } from "@dkv/client"
import { DkvNode } from "@dkv/member/node"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Option } from "effect"
import * as Fs from "node:fs"
import * as Os from "node:os"
import * as Path from "node:path"

const member = Layer.unwrap(Effect.map(
  Effect.acquireRelease(
    Effect.sync(() => Fs.mkdtempSync(Path.join(Os.tmpdir(), "dkv-transactions-"))),
    (path) => Effect.sync(() => Fs.rmSync(path, { recursive: true, force: true }))
  ),
  (directory) =>
    DkvNode.layer({
      name: "a",
      dataDirectory: Path.join(directory, "data"),
      listenPeerAddress: "127.0.0.1:0",
      listenClientAddress: "127.0.0.1:0"
    })
))

const textOf = (found: Option.Option<Client.KeyValue>) =>
  Option.getOrUndefined(Option.map(found, ({ value }) => Client.text(value)))

describe("a transaction", () => {
  it.live(
    "takes one path, in one revision, with a typed result for each operation",
    () =>
      Effect.gen(function*() {
        const client = yield* Client.Client
        const move = client.transact({
          if: [Transaction.exists("old"), Transaction.isMissing("new")],
          then: {
            before: Transaction.replace("new", "1"),
            gone: Transaction.take({ prefix: "old" }),
            seen: Transaction.get("new"),
            left: Transaction.count()
          },
          else: { present: Transaction.get("new") }
        })
        const early = yield* move
        assert.isFalse(early.succeeded)
        if (!early.succeeded) assert.isUndefined(textOf(early.results.present))
        const { revision } = yield* client.put("old", "0")
        const moved = yield* move
        assert.strictEqual(moved.revision, revision + 1)
        assert.isTrue(moved.succeeded)
        if (moved.succeeded) {
          const { before, gone, left, seen } = moved.results
          assert.deepStrictEqual(
            [textOf(before), gone.map(({ value }) => Client.text(value)), textOf(seen), left],
            [undefined, ["0"], "1", 1]
          )
        }
        const late = yield* move
        assert.strictEqual(late.succeeded ? "" : textOf(late.results.present), "1")
      }).pipe(Effect.provide(member)),
    60_000
  )

  it.live("is repeated without being carried out twice, beside many other writes", () =>
    Effect.gen(function*() {
      const client = yield* Client.Client
      const add = Effect.gen(function*() {
        while (true) {
          const found = yield* client.get("sum")
          const next = Number(textOf(found) ?? 0) + 1
          const { succeeded } = yield* client.transact({
            if: [Transaction.modRevision("sum", "=", Option.isSome(found) ? found.value.modRevision : 0)],
            then: { sum: Transaction.put("sum", String(next)), log: Transaction.put(`log/${next}`, "") }
          })
          if (succeeded) return
        }
      })
      yield* Effect.all([
        ...Array.from({ length: 20 }, () => add),
        ...Array.from({ length: 200 }, (_, i) => client.put(`other/${i}`, ""))
      ], { concurrency: "unbounded" })
      assert.deepStrictEqual(yield* client.getString("sum"), Option.some("20"))
      assert.strictEqual(yield* client.count({ prefix: "log/" }), 20)
    }).pipe(Effect.provide(member)), 60_000)

  it.live("returns a large result beside many others", () =>
    Effect.gen(function*() {
      const client = yield* Client.Client
      yield* client.put("k", "x".repeat(300_000))
      const read = client.transact({ then: { found: Transaction.get("k") } })
      const all = yield* Effect.all(Array.from({ length: 60 }, () => read), { concurrency: "unbounded" })
      assert.isTrue(all.every((one) => one.succeeded && textOf(one.results.found)?.length === 300_000))
    }).pipe(Effect.provide(member)), 60_000)

  it.live("is refused if it writes a key twice", () =>
    Effect.gen(function*() {
      const client = yield* Client.Client
      const error = yield* Effect.flip(
        client.transact({ then: { one: Transaction.put("a", "1"), other: Transaction.remove("a") } })
      )
      assert.deepStrictEqual([error.reason, error.detail], ["Invalid", "TransactionInvalid"])
      assert.match(error.message, /write each key once/)
    }).pipe(Effect.provide(member)), 60_000)
})

it.live("compact gives up old revisions, and keeps the present ones", () =>
  Effect.gen(function*() {
    const client = yield* Client.Client
    const { revision } = yield* client.put("k", "1")
    yield* client.put("k", "2")
    assert.deepStrictEqual(yield* client.getString("k", { revision }), Option.some("1"))
    const { compactedRevision } = yield* client.compact()
    assert.strictEqual(compactedRevision, revision + 1)
    assert.strictEqual((yield* client.compact()).compactedRevision, compactedRevision)
    const error = yield* Effect.flip(client.getString("k", { revision }))
    assert.deepStrictEqual([error.reason, error.detail], ["Invalid", "Compacted"])
    assert.deepStrictEqual(yield* client.getString("k"), Option.some("2"))
    assert.match((yield* Effect.flip(client.compact(revision))).message, /was compacted before/)
    const { historyMillis, historyRevisions } = yield* client.clusterSettings({ historyTime: "2 days" })
    assert.deepStrictEqual([historyMillis, historyRevisions], [2 * 24 * 60 * 60 * 1000, 0])
    assert.strictEqual((yield* client.clusterSettings({ historyRevisions: 1000 })).historyMillis, historyMillis)
    // A refused part changes nothing else.
    const refused = yield* Effect.flip(client.clusterSettings({ deadMemberTimeout: 1, historyRevisions: 7 }))
    assert.strictEqual(refused.reason, "Invalid")
    assert.strictEqual((yield* client.clusterSettings()).historyRevisions, 1000)
    assert.match((yield* Effect.flip(client.compact(99))).message, /there is no revision 99 yet/)
  }).pipe(Effect.provide(member)), 60_000)
