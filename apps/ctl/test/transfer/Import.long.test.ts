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
  it.live("a line with a ttl gets a time to live, up to the longest", () =>
    Effect.gen(function*() {
      const { cwd, endpoint } = yield* member
      const run = (args: ReadonlyArray<string>, input = "") =>
        dkvctl(cwd, [`--endpoint=${endpoint}`, ...args], Buffer.from(input))
      const ttls = { brief: "1s", long: `${Limits.ttlMillisMax}ms`, none: null, number: 1 }
      const ran = yield* run(["import"], jsonLines(Object.entries(ttls).map(([key, ttl]) => ({ key, value: "", ttl }))))
      assert.strictEqual(ran.exitCode, 0)
      assert.match(ran.error, /^.*a ttl has no unit.*\n$/)
      const keys = Effect.map(run(["range", "--keys-only"]), ({ output }) => String(output))
      assert.strictEqual(
        yield* Effect.repeat(keys, { while: (text) => text.includes("brief") }),
        "long\nnone\nnumber\n"
      )
    }))

  it.effect("a ttl that is no time with a unit gets one warning, and its keys are imported", () =>
    Effect.gen(function*() {
      for (const ttl of [30, "30", "soon", true, { seconds: 30 }, `${Limits.ttlMillisMax + 1}ms`]) {
        const { error, exitCode, rows } = yield* imported(
          jsonLines(["a", "b"].map((key) => ({ key, value: "1", ttl })))
        )
        assert.deepStrictEqual([exitCode, rows], [0, { a: "1", b: "1" }])
        assert.lengthOf(error.match(/will not expire/g)!, 1)
      }
    }))

  it.effect("fields that contradict each other are refused", () =>
    Effect.gen(function*() {
      const { error, exitCode, rows } = yield* imported(jsonLines([{ key: "a", value: "1", keyBase64: "/w==" }]))
      assert.deepStrictEqual([exitCode, rows], [1, {}])
      assert.match(error, /key and keyBase64 differ/)
    }))

  it.effect("each unknown field gets one warning, up to a limit", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual(yield* imported(jsonLines(["a", "b"].map((key) => ({ key, value: "1", owner: "x" })))), {
        exitCode: 0,
        error: "dkvctl: the field \"owner\" is unknown, and is not imported",
        rows: { a: "1", b: "1" }
      })
      const many = Array.from({ length: 50 }, (_, at) => ({ key: "a", value: "", [`f${at}`]: 1 }))
      assert.lengthOf((yield* imported(jsonLines(many))).error.split("\n"), Limits.importWarningsMax + 1)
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
      Buffer.from(`\ufeff${indented.replaceAll("\n", "\r\n")}`, "utf16le"),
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
      const { rows } = yield* imported(jsonLines([{ key: "a", value: "blue", flags: 1 }]), "--format=jsonl")
      assert.deepStrictEqual(rows, { a: "blue" })
    }))

  it.effect("an export may be empty, or longer than a line of JSON Lines", () =>
    Effect.gen(function*() {
      const nothing = { exitCode: 0, error: "", rows: {} }
      assert.deepStrictEqual(yield* imported("{\"header\":{}}", "--format=etcd"), nothing)
      assert.deepStrictEqual(yield* imported("[]", "--format=consul"), nothing)
      const long = JSON.stringify(etcd).replace("\"kvs\"", `${" ".repeat(Limits.lineCharactersMax)}"kvs"`)
      assert.strictEqual((yield* imported(long, "--format=etcd")).rows.color, "blue")
      assert.include((yield* imported(long)).error, "add --format etcd")
    }))

  it.effect("what is lost gets one warning", () =>
    Effect.gen(function*() {
      const cases: ReadonlyArray<readonly [format: string, json: unknown, warning: RegExp]> = [
        ["etcd", { ...etcd, kvs: kvs.map((kv) => ({ ...kv, lease: 7 })) }, /have a lease in etcd/],
        ["etcd", { ...etcd, more: true }, /without --limit/],
        ["etcd", { ...etcd, kvs: [kvs[1]] }, /--keys-only/],
        ["consul", consul.map((kv) => ({ ...kv, flags: 42 })), /have flags in Consul/],
        ["consul", consul.map((kv) => ({ ...kv, namespace: "x" })), /"namespace" is unknown/],
        ["consul", [{ Key: "a", Value: null, Flags: 0, ModifyIndex: 4, Session: "s" }], /have a session/]
      ]
      for (const [format, json, warning] of cases) {
        const { error, exitCode } = yield* imported(JSON.stringify(json), "--format", format)
        assert.strictEqual(exitCode, 0)
        assert.match(error, warning)
        assert.notInclude(error, "\n")
      }
    }))

  it.effect("an export that is cut off, or has a wrong record, changes nothing", () =>
    Effect.gen(function*() {
      const cases: ReadonlyArray<readonly [text: string, why: RegExp]> = [
        ["", /not JSON, or it is cut off/],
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
