/** The client for programs without Effect, on a member over TCP. */
import { ClientError, Compacted, connect, LeaseLost, text, Transaction } from "@dkv/client/promise"
import type { Client } from "@dkv/client/promise"
import { assert, describe, expect, expectTypeOf, it } from "@effect/vitest"
import { Effect } from "effect"
import { getEventListeners, once } from "node:events"
import { setTimeout } from "node:timers/promises"
import { served } from "@dkv/fixtures/TcpMember"

const test = (name: string, body: (client: Client, endpoints: ReadonlyArray<string>) => Promise<void>) =>
  it.live(name, () =>
    Effect.flatMap(served, (address) =>
      Effect.promise(async () => {
        await using client = await connect({ endpoints: [address], timeout: "1 minute" })
        await body(client, [address])
      })))

const untilCount = async (client: Client, prefix: string, count: number): Promise<void> => {
  for await (const keys of client.follow({ prefix })) if (keys.size === count) return
}

describe("the client with promises", () => {
  test("modify keeps the lease or the time to live of its key", async (client) => {
    for (const lasting of [{ ttl: "1 hour" }, { lease: (await client.grantLease("1 hour")).id }] as const) {
      await client.put("k", "", lasting)
      const { lease } = (await client.get("k"))!
      await Promise.all([1, 2, 3].map(() => client.modify("k", (old) => `${old}x`)))
      assert.deepStrictEqual([await client.getString("k"), (await client.get("k"))!.lease], ["xxx", lease])
    }
  })

  test("returns plain values, with undefined for what is not there", async (client) => {
    const { revision } = await client.put("a", "1")
    expectTypeOf(await client.getString("a")).toEqualTypeOf<string | undefined>()
    assert.deepStrictEqual([await client.getString("a"), await client.get("b")], ["1", undefined])
    const { current } = await client.compareAndSwap("a", revision + 1, "2")
    assert.strictEqual(text(current!.value!), "1")
    const outcome = await client.transact({
      if: [Transaction.exists("a")],
      then: { old: Transaction.replace("a", "2"), none: Transaction.get("b") }
    })
    assert.isTrue(outcome.succeeded && text(outcome.results.old!.value) === "1" && outcome.results.none === undefined)
    await Promise.all(Array.from({ length: 5 }, () => client.modify("n", (count = "0") => `${Number(count) + 1}`)))
    assert.strictEqual(await client.getString("n"), "5")
    const status = await client.status()
    assert.deepStrictEqual([status.leader, status.fenced], [status.id, undefined])
    assert.strictEqual((await client.members()).leader, status.id)
    assert.lengthOf(await Array.fromAsync(client.stream({ pageSize: 1 })), 2)
    assert.isNotEmpty(await Array.fromAsync(client.backup()))
    assert.strictEqual((await client.deleteAll({ all: true })).deleted, 2)
  })

  test("fails with instances of classes", async (client) => {
    await expect(client.put("port", 8080 as never)).rejects.toBeInstanceOf(ClientError)
    await expect(client.get("a", { signal: new AbortController() as never })).rejects.toThrow(/AbortSignal/)
    await expect(connect({ endpoints: "a:3000" as never })).rejects.toThrow(/options.endpoints is a string/)
    await expect(connect({ login: { user: "a", password: undefined as never } })).rejects.toThrow(/password is missing/)
    await expect(client.lock("a", { lease: 7 as never })).rejects.toThrow(/keepLease/)
    await expect(client.lock("a", { timeout: 5 } as never)).rejects.toThrow(/unknown field "timeout".*signal/)
    await expect(client.keepLease({ renewUntil: new AbortController() as never })).rejects.toThrow(/renewUntil/)
    for (const remove of [client.deleteRange, client.deleteAll]) {
      await expect(remove({ prefix: undefined })).rejects.toThrow(/would delete every key/)
    }
    await expect(client.modify("a", () => JSON.parse(""))).rejects.toBeInstanceOf(SyntaxError)
    for (const value of ["1", "2", "3"]) await client.put("a", value)
    await client.compact()
    await expect(Array.fromAsync(client.watch({ afterRevision: 1 }))).rejects.toBeInstanceOf(Compacted)
  })

  test("leaves out no option or argument in silence", async (client, endpoints) => {
    const loose: any = client
    const work = () => assert.fail("the work has run")
    const step = (one: Transaction.Step<unknown>) => client.transact({ then: { one } })
    const wrong: ReadonlyArray<readonly [() => Promise<unknown>, RegExp]> = [
      [() => connect({ endpoint: "db:3000" } as never), /^connect: options has the unknown field "endpoint"/],
      [() => connect({ login: { token: "abc" } }), /no token/],
      [() => loose.put("k", "v", { ifRevision: 1 }), /^put: options has the unknown field "ifRevision"/],
      [() => loose.put("k", "v", { lease: { id: 1 } }), /options.lease is an object, but must be the id/],
      [() => loose.count({ key: "k" }), /unknown field "key"/],
      [() => loose.keepLease(10_000), /^keepLease: options is a number/],
      [() => loose.withLock("job", { ttl: 5000 }, work), /^withLock: work is an object, but must be a function/],
      [() => loose.modify("k", async () => "v"), /^modify: the result of change is of the type Promise/],
      [() => Array.fromAsync(loose.watch({}, { afterRevision: 1 })), /^watch: argument 2 is one too many/],
      [
        () => client.transact({ then: { all: Transaction.removeRange({ prefix: undefined }) } }),
        /would delete every key/
      ],
      [() => client.deleteRange({ from: "logs/", to: undefined }), /range.to is undefined/],
      [() => step(Transaction.take({ from: undefined, to: "m" })), /range.from is undefined/],
      [() => step(Transaction.removeRange({ from: "a", until: "b" } as never)), /unknown field "until"/],
      [() => step(Transaction.put("k", "v", { ifRevision: 1 } as never)), /unknown field "ifRevision"/],
      [() => step((Transaction as any).remove("k", { ifRevision: 1 })), /argument 2 is one too many/],
      [
        () => client.transact({ if: [Transaction.every({ key: "k" } as never, Transaction.exists(""))] }),
        /^Transaction.every: range has the unknown field "key"/
      ]
    ]
    for (const [call, message] of wrong) await expect(call()).rejects.toThrow(message)
    assert.isTrue((await client.transact({ then: { ...["a", "b"].map(Transaction.get) } as never })).succeeded)
    await using other = await connect({ endpoints, login: { token: "0f".repeat(32) }, timeout: "1m" as never })
    assert.strictEqual(await other.count(), 0)
  })

  test("has calls that an array can map over", async (client) => {
    const each = (call: any): Promise<unknown> => Promise.all(["a", "b"].map(call))
    assert.deepStrictEqual(await each(client.increment), [1, 1])
    assert.deepStrictEqual(await each(client.getString), ["1", "1"])
    await expect(client.delete("a", 1 as never)).rejects.toThrow(/options is a number/)
  })

  test("ends calls and loops with the reason of their signal, and leaves no listener on it", async (client) => {
    const controller = new AbortController()
    const { signal } = controller
    const { revision } = await client.put("a", "1", { signal })
    await client.put("a", "2")
    for await (const _ of client.watch({ afterRevision: revision, signal })) break
    assert.isEmpty(getEventListeners(signal, "abort"))
    const reason = new Error("enough")
    const idle = expect(Array.fromAsync(client.watch({ key: "idle", signal }))).rejects.toBe(reason)
    const seen: Array<number> = []
    const loop = async () => {
      for await (const event of client.watch({ afterRevision: revision - 1, signal })) {
        seen.push(event.revision)
        controller.abort(reason)
      }
    }
    await expect(loop()).rejects.toBe(reason)
    await idle
    assert.deepStrictEqual(seen, [revision])
    await expect(client.put("b", "1", { signal })).rejects.toBe(reason)
    assert.isUndefined(await client.get("b"))
  })

  test("holds a lease and a lock until the end of their block", async (client) => {
    {
      await using lease = await client.keepLease()
      await client.put("service", "up", { lease: lease.id })
      await using lock = await client.lock("job")
      assert.isUndefined(await client.tryLock("job"))
      assert.isTrue((await client.transact({ if: [lock.isHeld] })).succeeded)
      const controller = new AbortController()
      const waiting = expect(client.lock("job", { signal: controller.signal })).rejects.toThrow(/abort/)
      await untilCount(client, "job/", 2)
      controller.abort()
      await waiting
      assert.strictEqual(await client.count({ prefix: "job/" }), 1)
    }
    assert.deepStrictEqual([await client.count(), await client.leases()], [0, []])
  })

  test("aborts the signal of a lock that is lost, or whose lease is released", async (client) => {
    const work = client.withLock("job", async ({ key, signal }) => {
      await Promise.all([once(signal, "abort"), client.delete(key)])
    })
    await expect(work).rejects.toBeInstanceOf(LeaseLost)
    const aborted = client.withLock(
      "job",
      ({ key, signal }) => Promise.all([setTimeout(1e6, "", { signal }), client.delete(key)])
    )
    await expect(aborted).rejects.toBeInstanceOf(LeaseLost)
    const cause = new Error("the work has failed")
    const failed = client.withLock("job", ({ release }) => release().then(() => Promise.reject(cause)))
    await expect(failed).rejects.toMatchObject({ _tag: "LeaseLost", cause })
    const lease = await client.keepLease()
    const lock = await client.lock("job", { lease })
    await lease.release()
    assert.instanceOf(lock.signal.reason, LeaseLost)
    await expect(client.lock("job", { lease })).rejects.toBeInstanceOf(Error)
    assert.strictEqual(await client.withLock("job", () => 7), 7)
  })

  test("elects one leader after the other", async (client) => {
    const first = await client.campaign("boss", "one")
    assert.isUndefined(await client.tryCampaign("boss", "three"))
    const second = client.campaign("boss", "two")
    await first.proclaim("uno")
    assert.strictEqual(text((await client.leader("boss"))!.value), "uno")
    await first.release()
    assert.isAbove((await second).token, first.token)
    for await (const leader of client.observe("boss")) return assert.strictEqual(text(leader!.value), "two")
  })

  test("releases all at its close, ends its watches quietly, and fails what waits", async (client, endpoints) => {
    const other = await connect({ endpoints, timeout: "1 minute" })
    const lock = await other.lock("job")
    const waiting = expect(other.lock("job")).rejects.toThrow(/closed/)
    const watched = Array.fromAsync(other.watch({ key: "idle" }))
    await untilCount(client, "job/", 2)
    await Promise.all([other.close(), other.close(), waiting])
    assert.isTrue(lock.signal.aborted)
    assert.deepStrictEqual([await watched, await client.count()], [[], 0])
    await expect(other.get("a")).rejects.toThrow(/closed/)
    await expect(other.lock("job")).rejects.toThrow(/closed/)
  })
})
