/** Counters, puts that keep something, reads of many keys, alarms and hashes, on a member over TCP. */
import { type Client, connect, text, Transaction } from "@dkv/client/promise"
import { served } from "@dkv/fixtures/TcpMember"
import { assert, expect, it } from "@effect/vitest"
import { Effect } from "effect"

const test = (name: string, body: (client: Client) => Promise<void>) =>
  it.live(name, () =>
    Effect.flatMap(served, (address) =>
      Effect.promise(async () => {
        await using client = await connect({ endpoints: [address], timeout: "1 minute" })
        await body(client)
      })))

const fails = (call: Promise<unknown>, detail: string) =>
  expect(call).rejects.toMatchObject({ reason: "Invalid", detail })

test("a put keeps the value or the lease of a key that exists", async (client) => {
  const { id } = await client.grantLease("1 hour")
  await fails(client.put("a", "1", { keepLease: true }), "KeyNotFound")
  await client.put("a", "1")
  const { revision } = await client.put("a", "", { keepValue: true, lease: id })
  assert.strictEqual(await client.getString("a"), "1")
  assert.isTrue((await client.compareAndSwap("a", revision, "2", { keepLease: true })).succeeded)
  await client.transact({ then: { put: Transaction.put("a", "3", { keepLease: true }) } })
  assert.deepInclude(await client.get("a"), { lease: id, version: 4 })
  await expect(client.put("a", "4", { keepValue: true })).rejects.toThrow(/no value of its own/)
  await expect(client.put("a", "4", { keepLease: true, ttl: "1 hour" })).rejects.toThrow(/only one/)
})

test("increments are atomic, and only a new counter takes their lease", async (client) => {
  const sums = await Promise.all(Array.from({ length: 5 }, () => client.increment("n")))
  assert.sameMembers(sums, [1, 2, 3, 4, 5])
  const [first, second] = [await client.grantLease("1 hour"), await client.grantLease("1 hour")]
  assert.strictEqual(await client.increment("m", -2, { lease: first.id }), -2)
  await client.increment("m")
  const outcome = await client.transact({ then: { sum: Transaction.increment("m", 10, { lease: second.id }) } })
  assert.deepStrictEqual(outcome.results, { sum: 9 })
  assert.strictEqual((await client.get("m"))!.lease, first.id)
  await client.increment("m", 0, { lease: second.id, keepLease: false })
  assert.strictEqual((await client.get("m"))!.lease, second.id)
  await client.put("word", "one")
  await fails(client.increment("word"), "NotANumber")
  await expect(client.increment("n", 0.5)).rejects.toThrow(/not a valid increment/)
})

test("a transaction reads old revisions, and fails at once for one that does not exist", async (client) => {
  const { revision } = await client.put("a", "old")
  await client.put("b", "new")
  const outcome = await client.transact({
    then: {
      before: Transaction.page({}),
      put: Transaction.put("a", "new"),
      old: Transaction.getAt("a", revision),
      count: Transaction.count({ revision }),
      after: Transaction.page({ revision })
    }
  })
  assert(outcome.succeeded)
  const { after, before, count, old } = outcome.results
  assert.deepStrictEqual([text(old!.value), count, after.kvs.length], ["old", 1, 1])
  assert.deepStrictEqual([before.revision, after.revision], [revision + 1, revision + 2])
  await fails(client.transact({ then: { old: Transaction.getAt("a", revision + 9) } }), "FutureRevision")
  await client.compact()
  await fails(client.transact({ then: { old: Transaction.getAt("a", revision) } }), "Compacted")
})

test("getMany reads more keys and bytes than one transaction, at one revision", async (client) => {
  const large = ["a", "b", "c", "d", "e", "f"]
  for (const key of large) await client.put(key, key.repeat(900_000))
  const { kvs, revision } = await client.getMany(["none", ...large])
  assert.deepStrictEqual(kvs.map((kv) => kv?.value.length), [undefined, ...large.map(() => 900_000)])
  await client.increment("n")
  let isReading = true
  const writes = (async () => {
    while (isReading) await client.increment("n")
  })()
  const many = await client.getMany(Array.from({ length: 3000 }, () => "n")).finally(() => isReading = false)
  await writes
  assert.deepStrictEqual(many.kvs.map((kv) => kv?.modRevision), Array.from({ length: 3000 }, () => many.revision))
  assert.deepStrictEqual(await client.getMany(["n"], { revision }), { revision, kvs: [undefined] })
  assert.deepStrictEqual((await client.getMany(["none", "n"])).kvs.map((kv) => kv && text(kv.key)), [undefined, "n"])
})

test("an alarm refuses puts with its kind, and the hash follows the revision", async (client) => {
  const { revision } = await client.put("a", "1")
  const { hash } = await client.hash()
  for (const kind of ["NoSpace", "Corrupt"] as const) {
    assert.deepStrictEqual([await client.raiseAlarm({ kind }), await client.raiseAlarm({ kind })], [true, false])
    assert.deepStrictEqual(await client.alarms(), [{ kind, member: "0000000000000000", isAutomatic: false }])
    await fails(client.put("a", "2"), kind)
    assert.deepStrictEqual([await client.disarmAlarm({ kind }), await client.disarmAlarm({ kind })], [true, false])
  }
  await expect(client.raiseAlarm({ kind: "NoSpace", member: "dkv-0" })).rejects.toThrow(/16 hexadecimal digits/)
  await client.put("a", "2")
  assert.deepInclude(await client.hash(revision), { hash, hashedRevision: revision })
  assert.notStrictEqual((await client.hash()).hash, hash)
})

test("a skip raises the revision once, keeps the keys, and ends the history also for watches", async (client) => {
  const { revision } = await client.put("a", "1")
  const changes = client.watch({ key: "a", afterRevision: revision - 1 })[Symbol.asyncIterator]()
  await changes.next()
  assert.deepStrictEqual(
    [await client.skipTo(1e12), await client.skipTo(1e12), await client.skipTo(5)],
    [1e12, 1e12, 1e12]
  )
  assert.deepInclude(await client.get("a"), { modRevision: revision })
  await fails(client.get("a", { revision }), "Compacted")
  assert.strictEqual((await client.put("a", "2")).revision, 1e12 + 1)
  const after = (afterRevision: number) => client.watch({ key: "a", afterRevision })[Symbol.asyncIterator]().next()
  assert.deepInclude((await after(1e12)).value, { revision: 1e12 + 1 })
  await expect(after(5000)).rejects.toThrow(/compacted/)
  await expect(changes.next()).rejects.toThrow(/compacted/)
  for (const wrong of [-1, 0.5, 2 ** 52 + 1]) await expect(client.skipTo(wrong)).rejects.toThrow(/not a valid revision/)
  await client.raiseAlarm({ kind: "Corrupt" })
  await expect(client.skipTo(2e12)).rejects.toThrow(/the alarm Corrupt is raised/)
})

it("a key that a result had no room for is not taken for a missing one", () => {
  const read = (more: boolean) => Transaction.get("a").read({ _tag: "Range", revision: 2, kvs: [], more })._tag
  assert.deepStrictEqual([read(false), read(true)], ["Some", "None"])
})

test("a key with a wide lease id can be written as JSON, and cloned", async (client) => {
  await client.grantLease("1 hour", { id: -5n })
  await client.put("a", "1", { lease: -5n })
  const results: Array<unknown> = [
    await client.get("a"),
    await client.page({}),
    await client.transact({ then: { a: Transaction.get("a") } }),
    await client.compareAndSwap("a", 0, "2"),
    await client.compareAndSwap("a", 0, "2", { ttl: "1 hour" })
  ]
  for await (const kv of client.stream({ sortBy: "value", keysOnly: true })) results.push(kv)
  for await (const keys of client.follow({ key: "a" })) {
    results.push(keys.get("a"))
    break
  }
  for await (const changes of client.watch({ key: "a", afterRevision: 1 })) {
    results.push(changes)
    break
  }
  assert.lengthOf(results, 8)
  for (const result of results) assert.include(JSON.stringify(result), `"wideLease":"-5"`)
  assert.deepInclude(structuredClone(results[0]), { wideLease: -5n })
})
