/** Imports of records with more than a key and a value. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Limits from "../../src/Limits.ts"
import { FakeCluster, type } from "../FakeCluster.ts"
import { dkvctl, member } from "../Programs.ts"

const base64 = (latin1: string): string => Buffer.from(latin1, "latin1").toString("base64")

const jsonLines = (records: ReadonlyArray<unknown>): string =>
  records.map((each) => `${JSON.stringify(each)}\n`).join("")

const imported = Effect.fnUntraced(function*(input: string | Uint8Array, ...args: ReadonlyArray<string>) {
  const cluster = new FakeCluster()
  const { error, exitCode } = yield* type(cluster, ["import", ...args], { input: Buffer.from(input) })
  const rows = Object.fromEntries(
    Array.from(cluster.rows, ([key, { value }]) => [key, Buffer.from(value).toString("latin1")])
  )
  return { exitCode, error, rows }
})

const revisions = { create_revision: 2, mod_revision: 3, version: 1 }
const kvs = [
  { key: base64("app/\xfe"), ...revisions, value: base64("\0\xff") },
  { key: base64("app/empty"), ...revisions },
  { key: base64("color"), ...revisions, value: base64("blue") }
]
const etcd = { header: { cluster_id: 1, revision: 3 }, kvs, count: 3 }
const consul = [{ key: "app/", flags: 0, value: "" }, { key: "color", flags: 0, value: base64("\0\xff") }]

describe("JSON Lines", () => {
  it.live("a line with a ttl gets a time to live, up to the longest, and an export keeps it", () =>
    Effect.gen(function*() {
      const { cwd, endpoint } = yield* member
      const run = (args: ReadonlyArray<string>, input = "") =>
        dkvctl(cwd, [`--endpoint=${endpoint}`, ...args], Buffer.from(input))
      const ttls = { brief: "1s", long: `${Limits.ttlMillisMax}ms`, none: null }
      const ran = yield* run(["import"], jsonLines(Object.entries(ttls).map(([key, ttl]) => ({ key, value: "", ttl }))))
      assert.strictEqual(ran.exitCode, 0)
      const keys = Effect.map(run(["range", "--keys-only"]), ({ output }) => String(output))
      assert.strictEqual(
        yield* Effect.repeat(keys, { while: (text) => text.includes("brief") }),
        "long\nnone\n"
      )
      yield* run(["set", "session", "a", "--ttl=1h"])
      assert.match(String((yield* run(["export", "--prefix=session"])).output), /^{.*"ttl":"3[56]\d\ds"}\n$/)
    }))

  it.effect("a ttl that is no time with a unit is refused, and no line before it is written", () =>
    Effect.gen(function*() {
      const before = Array.from({ length: Limits.importGroup + 1 }, (_, at) => ({ key: `k${at}`, value: "1" }))
      for (const ttl of [30, "30", "6M", "soon", true, { seconds: 30 }, `${Limits.ttlMillisMax + 1}ms`]) {
        const { error, exitCode, rows } = yield* imported(jsonLines([...before, { key: "b", value: "1", ttl }]))
        assert.deepStrictEqual([exitCode, rows], [1, {}])
        assert.include(error, `line ${before.length + 1}: the ttl`)
      }
    }))

  it.effect("a pipe that is too large for the memory is checked first too", () =>
    Effect.gen(function*() {
      const text = `{"key":"a","value":"1"}\n${`${" ".repeat(2 ** 20)}\n`.repeat(33)}{"key":"b","value":"2"}\n`
      assert.isAbove(text.length, Limits.importMemoryBytes)
      assert.deepStrictEqual((yield* imported(text)).rows, { a: "1", b: "2" })
      assert.deepStrictEqual((yield* imported(`${text}{`)).rows, {})
    }))

  it.effect("an export gives a key the time of its lease, or of the lease that it has now, and leaves out an expired one", () =>
    Effect.gen(function*() {
      const cluster = new FakeCluster()
      cluster.pageRows = 10
      cluster.leases.set(1, 60_000).set(4, 9000)
      for (const [key, lease] of [["held", 1], ["over", 2], ["set again", 3], ["stays", 0]] as const) {
        yield* cluster.service.put(Buffer.from(key), Buffer.from("1"), { lease })
      }
      const setAgain = cluster.service.put(Buffer.from("set again"), Buffer.from("2"), { lease: 4 })
      const lease: typeof cluster.service.lease = (id) => Effect.andThen(setAgain, cluster.service.lease(id))
      const { text } = yield* type({ settings: undefined, service: { ...cluster.service, lease } }, ["export"])
      assert.strictEqual(
        text,
        jsonLines([
          { key: "held", value: "1", ttl: "30s" },
          { key: "set again", value: "1", ttl: "5s" },
          { key: "stays", value: "1" }
        ])
      )
    }))

  it.effect("fields that contradict each other are refused", () =>
    Effect.gen(function*() {
      const { error, exitCode, rows } = yield* imported(jsonLines([{ key: "a", value: "1", keyBase64: "/w==" }]))
      assert.deepStrictEqual([exitCode, rows], [1, {}])
      assert.match(error, /key and keyBase64 differ/)
    }))
})

describe("exports of other stores", () => {
  const sources = [
    { format: "etcd", document: etcd, records: kvs, rows: { "app/\xfe": "\0\xff", "app/empty": "", color: "blue" } },
    { format: "consul", document: consul, records: consul, rows: { "app/": "", color: "\0\xff" } }
  ]
  for (const { document, format, records, rows } of sources) {
    const indented = JSON.stringify(document, undefined, "\t")
    const forms = [
      JSON.stringify(document),
      indented,
      `\ufeff${indented.replaceAll("\n", "\r\n")}`,
      jsonLines(records),
      jsonLines([document, document])
    ]

    it.effect(`--format ${format} stores the bytes, however the export was saved`, () =>
      Effect.gen(function*() {
        for (const form of forms) {
          assert.deepStrictEqual(yield* imported(form, "--format", format), { exitCode: 0, error: "", rows })
        }
        assert.hasAllKeys((yield* imported(indented, "--format", format, "--prefix=co")).rows, ["color"])
      }))

    it.effect(`without --format ${format}, or with the other one, nothing is stored, and the message names it`, () =>
      Effect.gen(function*() {
        for (const form of forms) {
          for (const args of [[], ["--format", format === "etcd" ? "consul" : "etcd"]]) {
            const ran = yield* imported(form, ...args)
            assert.deepStrictEqual([ran.exitCode, ran.rows], [1, {}])
            assert.include(ran.error, `add --format ${format}`)
          }
        }
      }))
  }

  it.effect("--format jsonl takes a record with such fields as text", () =>
    Effect.gen(function*() {
      const { rows } = yield* imported(
        jsonLines([{ key: "a", value: "blue", flags: 1 }]),
        "--format=jsonl",
        "--ignore=flags"
      )
      assert.deepStrictEqual(rows, { a: "blue" })
    }))

  it.effect("an export may be empty, or longer than a line of JSON Lines", () =>
    Effect.gen(function*() {
      const nothing = { exitCode: 0, error: "", rows: {} }
      assert.deepStrictEqual(yield* imported("{\"header\":{}}", "--format=etcd"), nothing)
      assert.deepStrictEqual(yield* imported("[]", "--format=consul"), nothing)
      const long = JSON.stringify(etcd).replace("\"kvs\"", `${" ".repeat(Limits.lineBytesMax)}"kvs"`)
      assert.strictEqual((yield* imported(long, "--format=etcd")).rows.color, "blue")
      assert.include((yield* imported(long)).error, "add --format etcd")
    }))

  it.effect("a document of etcd without values is refused, also beside one that has values", () =>
    Effect.gen(function*() {
      const { error, rows } = yield* imported(jsonLines([etcd, { ...etcd, kvs: [kvs[1]] }]), "--format=etcd")
      assert.include(error, "--keys-only")
      assert.deepStrictEqual(rows, {})
    }))

  it.effect("what would be lost is refused, until --ignore names it", () =>
    Effect.gen(function*() {
      const cases: ReadonlyArray<readonly [format: string, json: unknown, warning: RegExp]> = [
        ["jsonl", { key: "a", value: "1", TTL: "1s" }, /"TTL" is unknown/],
        ["etcd", { header: {}, count: 3 }, /--count-only/],
        ["etcd", { ...etcd, kvs: kvs.map((kv) => ({ ...kv, lease: 7 })) }, /has a lease in etcd/],
        ["etcd", { ...etcd, more: true }, /without --limit/],
        ["etcd", { ...etcd, kvs: [kvs[1]] }, /--keys-only/],
        ["consul", consul.map((kv) => ({ ...kv, flags: 42 })), /has flags in Consul/],
        ["consul", consul.map((kv) => ({ ...kv, namespace: "x" })), /"namespace" is unknown/],
        ["consul", [{ Key: "a", Value: null, Flags: 0, ModifyIndex: 4, Session: "s" }], /has a session/]
      ]
      for (const [format, json, warning] of cases) {
        const { error, exitCode, rows } = yield* imported(JSON.stringify(json), "--format", format)
        assert.deepStrictEqual([exitCode, rows], [1, {}])
        assert.match(error, warning)
        const ignore = /--ignore \S+$/.exec(error)![0].split(" ")
        assert.strictEqual((yield* imported(JSON.stringify(json), "--format", format, ...ignore)).exitCode, 0)
      }
    }))

  it.effect("an export that is cut off, or has a wrong record, changes nothing", () =>
    Effect.gen(function*() {
      const cases: ReadonlyArray<readonly [text: string, why: RegExp]> = [
        ["", /not JSON, or it is cut off/],
        [JSON.stringify(consul, undefined, 1).replace(/\n]$/, ",\n\n]"), /at line 13, column 1:/],
        [JSON.stringify(consul, undefined, 1).replace("\"\"", "\"\","), /at line 6, column 2:/],
        [JSON.stringify(consul).slice(0, -9), /not JSON, or it is cut off/],
        [JSON.stringify([...consul, { key: "b", value: "plain text" }]), /record 3: .*the value is not Base64/]
      ]
      for (const [text, why] of cases) {
        const { error, exitCode, rows } = yield* imported(text, "--format=consul")
        assert.deepStrictEqual([exitCode, rows], [1, {}])
        assert.match(error, why)
      }
    }))
})
