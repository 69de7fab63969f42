/**
 * Sends the same random operations to dkv and to a real etcd, and compares all answers. `DKV_ETCD_OPERATIONS` and
 * `DKV_ETCD_SEED` change their number and the seed.
 */
import { Client } from "@dkv/client"
import { DkvNode } from "@dkv/member/node"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Fs from "node:fs"
import * as Os from "node:os"
import * as Path from "node:path"
import { isDeepStrictEqual } from "node:util"
import { Prng } from "@dkv/testkit/simulator"
import * as Etcd from "./Etcd.ts"
import { type Seen, watchDkv, watchEtcd } from "./Watches.ts"

const operations = Number(process.env["DKV_ETCD_OPERATIONS"] ?? 20_000)
const seed = Number(process.env["DKV_ETCD_SEED"] ?? 1)

const unbounded = Uint8Array.of(0)
const everything = { key: unbounded, end: unbounded }
const ranges = [
  everything,
  { key: Buffer.from("a"), end: new Uint8Array(0) },
  { key: Buffer.from("a/"), end: Buffer.from("a0") },
  { key: Buffer.from("b"), end: unbounded }
]

/** Both systems may already have compacted what was there before a change. */
const withoutCompacted = (seen: ReadonlyArray<Seen>, other: ReadonlyArray<Seen>): ReadonlyArray<Seen> =>
  seen.map((each, at) => other[at]?.previous === undefined ? { ...each, previous: undefined } : each)

/** A compaction of etcd 3.4 drops the deletes of the revision that it keeps. dkv still delivers them. */
const withoutDeletesAt = (seen: ReadonlyArray<Seen>, compacted: number): ReadonlyArray<Seen> =>
  seen.filter(({ change, revision }) => revision !== compacted || !change.includes(" deleted "))

const show = (op: Etcd.Op): string =>
  JSON.stringify(
    op,
    (_, value) =>
      value?.type === "Buffer" ? Buffer.from(value).toString() : typeof value === "bigint" ? `${value}` : value
  )

if (!Etcd.isInstalled) {
  console.warn("NOT TESTED: answers beside those of etcd. On Debian, apt-get install etcd-server brings it")
}

it.live.skipIf(!Etcd.isInstalled)("dkv answers as etcd does", () =>
  Effect.gen(function*() {
    const endpoint = yield* Etcd.start
    const directory = yield* Effect.acquireRelease(
      Effect.sync(() => Fs.mkdtempSync(Path.join(Os.tmpdir(), "dkv-beside-"))),
      (path) => Effect.sync(() => Fs.rmSync(path, { recursive: true, force: true }))
    )
    const member = DkvNode.layer({
      name: "a",
      dataDirectory: Path.join(directory, "data"),
      listenPeerAddress: "127.0.0.1:0",
      listenClientAddress: "127.0.0.1:0"
    })
    const compare = Effect.gen(function*() {
      const client = yield* Client.Client
      const prng = new Prng.Prng(seed)
      const recent: Array<Etcd.Op> = []
      let revision = 1
      let compacted = 0
      const watch = (from: number) =>
        Effect.forEach(
          ranges,
          (range) => Effect.all({ ours: watchDkv(client, range, from), theirs: watchEtcd(endpoint, range, from) })
        )
      const live = yield* watch(0)
      yield* Effect.sleep("1 second")
      for (let count = 0; count < operations; count++) {
        const op = Etcd.draw(prng, revision)
        const [ours, theirs] = yield* Effect.all([Etcd.askDkv(client, op), Etcd.askEtcd(endpoint, op)], {
          concurrency: 2
        })
        recent.push(op)
        if (recent.length > 5) recent.shift()
        if ("error" in ours && ours.error === "skip") continue
        const isPossible = (answer: Etcd.Answer) =>
          "error" in answer && Etcd.faultsOf(op, revision).includes(answer.error)
        if (isPossible(ours) && isPossible(theirs)) continue
        const expectSame = (one: unknown, other: unknown) => {
          if (isDeepStrictEqual(one, other)) return
          const last = recent.map(show).join("\n")
          assert.deepStrictEqual(one, other, `seed ${seed}, operation ${count}. The last ones were:\n${last}`)
        }
        if ("revision" in ours && ours.revision < 0 && "revision" in theirs) {
          expectSame(ours.results, theirs.results)
          continue
        }
        expectSame(ours, theirs)
        if ("revision" in ours) revision = ours.revision
        if (op._tag === "Compact" && "revision" in ours) compacted = op.revision
      }
      const last = yield* client.put("b", "last")
      yield* Etcd.askEtcd(endpoint, { _tag: "Put", key: Buffer.from("b"), value: Buffer.from("last") })
      const late = yield* watch(compacted)
      const isWhole = (seen: ReadonlyArray<Seen>) => seen.at(-1)?.revision === last.revision
      const [first] = [...live, ...late]
      for (const both of [live, late]) {
        while (!isWhole(both[0]!.ours) || !isWhole(both[0]!.theirs)) yield* Effect.sleep("50 millis")
        yield* Effect.sleep("500 millis")
        for (const [at, { ours, theirs }] of both.entries()) {
          const what = `watch ${at} of ${both === live ? "now" : `revision ${compacted}`}, seed ${seed}`
          const kept = both === live ? ours : withoutDeletesAt(ours, compacted)
          const theirsKept = both === live ? theirs : withoutDeletesAt(theirs, compacted)
          const [one, other] = [withoutCompacted(kept, theirsKept), withoutCompacted(theirsKept, kept)]
          const first = one.findIndex((each, at) => JSON.stringify(each) !== JSON.stringify(other[at]))
          if (first >= 0) assert.deepStrictEqual(one.slice(first, first + 5), other.slice(first, first + 5), what)
          assert.strictEqual(one.length, other.length, what)
        }
      }
      assert.isAbove(first!.ours.length, operations / 10)
    })
    yield* Effect.provide(compare, member)
  }).pipe(Effect.scoped), 10 * 60_000)
