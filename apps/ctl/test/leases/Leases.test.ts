import type { Operation } from "@dkv/protocol"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { FakeCluster, type } from "../FakeCluster.ts"

describe("leases", () => {
  it.effect("a key goes with its lease", () =>
    Effect.gen(function*() {
      const cluster = new FakeCluster()
      const run = Effect.fnUntraced(function*(...args: ReadonlyArray<string>) {
        const { error, exitCode, text } = yield* type(cluster, args)
        return [exitCode, text, error]
      })
      assert.deepStrictEqual(yield* run("lease-grant", "30s"), [0, "4711\n", ""])
      assert.deepStrictEqual(yield* run("set", "k", "v", "--lease", "4711"), [0, "OK\n", ""])
      assert.deepStrictEqual(yield* run("lease-show", "4711"), [0, "15 s left of 30 s\nk\n", ""])
      assert.deepStrictEqual(yield* run("lease-keep-alive", "4711", "--once"), [0, "4711\n", ""])
      assert.deepStrictEqual(yield* run("lease-list"), [0, "4711\n", ""])
      assert.deepStrictEqual(yield* run("lease-revoke", "4711"), [0, "1\n", ""])
      assert.strictEqual((yield* type(cluster, ["get", "k"])).exitCode, 3)
      for (const command of ["lease-show", "lease-revoke", "lease-keep-alive"]) {
        assert.strictEqual((yield* type(cluster, [command, "4711"])).exitCode, 3, command)
      }
    }))

  it.effect("an id has 64 bits", () =>
    Effect.gen(function*() {
      const cluster = new FakeCluster()
      const run = (...args: ReadonlyArray<string>) => Effect.map(type(cluster, args), ({ error, text }) => error + text)
      const high = "9223372036854775807"
      assert.strictEqual(yield* run("lease-grant", "30s", "--id", high), `${high}\n`)
      assert.strictEqual(yield* run("lease-grant", "30s", "--id=-5"), "-5\n")
      assert.deepStrictEqual(JSON.parse(yield* run("lease-list", "-w", "json")), { leases: [high, "-5"] })
      yield* run("set", "k", "v", "--lease", high)
      assert.strictEqual(JSON.parse(yield* run("get", "k", "-w", "json")).wideLease, high)
      assert.strictEqual(yield* run("lease-show", high), "15 s left of 30 s\nk\n")
      assert.strictEqual(yield* run("lease-keep-alive", "--once", "--", "-5"), "-5\n")
      assert.strictEqual(yield* run("lease-revoke", high), "1\n")
      assert.strictEqual((yield* type(cluster, ["lease-show", "9223372036854775808"])).exitCode, 2)
      const input = new TextEncoder().encode(
        `lease(k) = ${high}\nlease(k) > -5\nlease(k) = ${2 ** 52}\nwideLease(k) = ${2 ** 52}`
      )
      yield* type(cluster, ["txn"], { input })
      const [, sent] = cluster.calls.at(-1) as [string, Operation.Transaction]
      assert.deepStrictEqual(sent.conditions.map(({ expected }) => expected), [BigInt(high), -5n, 2 ** 52, 2n ** 52n])
    }))

  it.effect("set takes a time to live, and refuses what it cannot combine", () =>
    Effect.gen(function*() {
      const cluster = new FakeCluster()
      assert.strictEqual((yield* type(cluster, ["set", "k", "v", "--ttl", "15m"])).exitCode, 0)
      assert.deepStrictEqual(cluster.calls, [["ttl", 900_000]])
      for (const wrong of [["--ttl", "1m", "--lease", "1"], ["--ttl", "soon"], ["--ttl", "30"]]) {
        assert.strictEqual((yield* type(cluster, ["set", "k", "v", ...wrong])).exitCode, 2, wrong.join(" "))
      }
    }))
})
