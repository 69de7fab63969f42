/** Watches, locks and elections on the command line. */
import type { Watch } from "@dkv/client"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Option } from "effect"
import { ClusterError } from "../../src/cluster/Cluster.ts"
import { FakeCluster, type } from "../FakeCluster.ts"

const bytes = (text: string) => new TextEncoder().encode(text)

const kv = (key: string, value: string) => ({
  key: bytes(key),
  value: bytes(value),
  createRevision: 2,
  modRevision: 3,
  version: 2,
  lease: 0
})

const events: ReadonlyArray<Watch.Changes> = [
  { revision: 3, changes: [{ _tag: "Put", ...kv("a", "two\nlines"), previous: Option.some(kv("a", "old")) }] },
  { revision: 4, changes: [{ _tag: "Delete", key: bytes("a"), modRevision: 4, previous: Option.none() }] }
]

const run = Effect.fnUntraced(function*(cluster: FakeCluster, ...args: ReadonlyArray<string>) {
  const { error, exitCode, text } = yield* type(cluster, args)
  return [exitCode, text, error]
})

describe("watch", () => {
  it.effect("prints a line for each change, or a line of JSON for each revision", () =>
    Effect.gen(function*() {
      const cluster = new FakeCluster()
      cluster.events = events
      assert.deepStrictEqual(yield* run(cluster, "watch", "a"), [0, "PUT\ta\ttwo\\nlines\nDELETE\ta\n", ""])
      const { text } = yield* type(cluster, ["watch", "--prefix", "a", "--after", "2", "--previous", "-w", "json"])
      const [put, gone] = text.trim().split("\n").map((line) => JSON.parse(line))
      assert.deepInclude(put.changes[0], { type: "put", key: "a", value: "two\nlines" })
      assert.deepInclude(put.changes[0].previous, { value: "old", modRevision: 3 })
      assert.deepStrictEqual(gone, { revision: 4, changes: [{ type: "delete", key: "a", modRevision: 4 }] })
      assert.deepStrictEqual(cluster.calls, [
        ["watch", "a", "", { withPrevious: false }],
        ["watch", "a", "b", { withPrevious: true, afterRevision: 2 }]
      ])
    }))

  it.effect("runs a program for each change, and goes on when that fails", () =>
    Effect.gen(function*() {
      const cluster = new FakeCluster()
      cluster.events = events
      const test = "test \"$DKVCTL_WATCH_CHANGE $DKVCTL_WATCH_KEY $(cat)\" = \"PUT a two\nlines\""
      const [exitCode, , error] = yield* run(cluster, "watch", "a", "--", "sh", "-c", test)
      assert.deepStrictEqual([exitCode, error], [0, "dkvctl: sh ended with exit code 1 at revision 4"])
    }))

  it.effect("says what is wrong with its arguments", () =>
    Effect.gen(function*() {
      for (const wrong of [["a", "b", "c"], ["a", "--prefix", "a"], [""], ["a", "--after", "-1"]]) {
        assert.strictEqual((yield* type(new FakeCluster(), ["watch", ...wrong])).exitCode, 2, wrong.join(" "))
      }
    }))
})

describe("lock and elect", () => {
  it.effect("run a program with the token, return its exit code, and release the lock", () =>
    Effect.gen(function*() {
      const cluster = new FakeCluster()
      const program = ["--", "sh", "-c", "test $DKVCTL_NAME = job && exit $DKVCTL_TOKEN"]
      assert.deepStrictEqual(yield* run(cluster, "lock", "job", ...program), [7, "", ""])
      assert.deepStrictEqual(yield* run(cluster, "elect", "job", "me", "--ttl", "5s", ...program), [7, "", ""])
      assert.deepStrictEqual(cluster.calls, [
        ["take", "job", { ttlMillis: 10_000, graceMillis: 3333 }],
        ["release", "job"],
        ["take", "job", { ttlMillis: 5000, graceMillis: 1666, value: "me" }],
        ["release", "job"]
      ])
    }))

  it.live("end the program when the lock is lost", () =>
    Effect.gen(function*() {
      const cluster = new FakeCluster()
      const lost = new ClusterError({ reason: "Failed", message: "the lease has ended" })
      cluster.lost = Effect.delay(Effect.fail(lost), 100)
      assert.deepStrictEqual(yield* run(cluster, "lock", "job", "--", "sleep", "60"), [
        1,
        "",
        "dkvctl: job is lost: the lease has ended"
      ])
    }))

  it.live("give up when the user does not want to wait", () =>
    Effect.gen(function*() {
      const cluster = new FakeCluster()
      cluster.isTaken = true
      assert.deepStrictEqual(yield* run(cluster, "lock", "job", "--wait", "0s", "--", "false"), [
        5,
        "",
        "dkvctl: another program has job"
      ])
    }))

  it.effect("name a program that does not exist", () =>
    Effect.gen(function*() {
      const [exitCode, , error] = yield* run(new FakeCluster(), "lock", "job", "--", "no such program")
      assert.strictEqual(exitCode, 127)
      assert.include(String(error), "leave out the quotes")
    }))

  it.effect("show who leads", () =>
    Effect.gen(function*() {
      const cluster = new FakeCluster()
      cluster.leaders = [Option.none(), Option.some(kv("job/1", "me"))]
      assert.deepStrictEqual(yield* run(cluster, "elect", "job", "--listen"), [0, "\n2\tme\n", ""])
    }))

  it.effect("say what is missing", () =>
    Effect.gen(function*() {
      const wrongs = [
        ["lock", "job", "make"],
        ["elect", "job"],
        ["elect", "job", "a", "b"],
        ["lock", "job", "--ttl", "5"]
      ]
      for (const wrong of wrongs) {
        assert.strictEqual((yield* type(new FakeCluster(), wrong)).exitCode, 2, wrong.join(" "))
      }
    }))
})
