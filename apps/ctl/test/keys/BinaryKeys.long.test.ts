/** Keys and values that are not text. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Limits from "../../src/Limits.ts"
import * as Text from "../../src/terminal/Text.ts"
import { FakeCluster, type } from "../FakeCluster.ts"
import { dkvctl, member } from "../Programs.ts"

describe("escapes", () => {
  it("keep text readable, and name each other byte", () => {
    const lines: ReadonlyArray<readonly [bytes: Uint8Array, line: string]> = [
      [Buffer.from("\ufeffé 漢😀\u00a0\u2027"), "\ufeffé 漢😀\u00a0\u2027"],
      [Buffer.from("é\n\r\t\\\0\x7f漢"), "é\\n\\r\\t\\\\\\x00\\x7f漢"],
      [
        Buffer.from("\u009f\u00a0\u2028\u2029\u202a\ufffd\ufffc"),
        "\\xc2\\x9f\u00a0\\xe2\\x80\\xa8\\xe2\\x80\\xa9\u202a\\xef\\xbf\\xbd\ufffc"
      ],
      [Uint8Array.of(0x61, 0x0a, 0x5c, 0xc3, 0xa9, 0xff), "a\\x0a\\x5c\\xc3\\xa9\\xff"]
    ]
    for (const [bytes, line] of lines) assert.strictEqual(Text.oneLine(bytes), line)
  })

  it("give every pair of bytes back", () => {
    for (let pair = 0; pair < 65_536; pair++) {
      const back = Text.fromOneLine(Text.oneLine(Uint8Array.of(pair >> 8, pair & 255))) as Uint8Array
      if (back.length !== 2 || back[0]! * 256 + back[1]! !== pair) assert.fail(`${pair} became ${back}`)
    }
  })

  it("that mean nothing are named", () => {
    const unknown = ["\\n\\é", "a\\", "\\x4", "\\xg0"].map(Text.fromOneLine)
    assert.deepStrictEqual(unknown, ["\\é", "\\", "\\x", "\\x"].map((unknown) => ({ unknown })))
  })
})

describe("a prefix", () => {
  for (const [flag, prefix] of [["--escaped", "a\\xff"], ["--base64", "Yf8="]] as const) {
    it.effect(`with ${flag} selects the keys that begin with it`, () =>
      Effect.gen(function*() {
        const cluster = new FakeCluster()
        for (const key of ["a\\xfe", "a\\xff1", "b"]) yield* type(cluster, ["set", "--escaped", key, ""])
        assert.strictEqual((yield* type(cluster, ["range", flag, "--prefix", prefix, "--count-only"])).text, "1\n")
        assert.strictEqual((yield* type(cluster, ["delete", flag, "--prefix", prefix])).text, "1\n")
        assert.deepStrictEqual([...cluster.rows.keys()], ["a\xfe", "b"])
      }))
  }

  it.effect("in the quotes of a transaction is the first key of its range", () =>
    Effect.gen(function*() {
      const cluster = new FakeCluster()
      yield* type(cluster, ["txn"], { input: Text.encode("\ndel --prefix \"a\"\n") })
      assert.nestedInclude(cluster.calls[0]![1], { "success[0].key[0]": 0x61, "success[0].end[0]": 0x62 })
    }))
})

it.live("keys that are not UTF-8 stay apart in import, export and all formats of range, across pages", () =>
  Effect.gen(function*() {
    const { cwd, endpoint } = yield* member
    const run = (args: ReadonlyArray<string>, input?: string) =>
      Effect.map(
        dkvctl(cwd, [`--endpoint=${endpoint}`, ...args], Text.encode(input ?? "")),
        (ran) => String(ran.output)
      )
    const keys = Array.from(
      { length: Limits.pageRows + 200 },
      (_, at) => Text.toBase64(Uint8Array.of(0xff, 0x80 + (at >> 7), 0x80 + (at & 127)))
    )
    const lines = keys.map((key) => `{"keyBase64":"${key}","value":""}\n`).join("")
    assert.strictEqual(yield* run(["import"], lines), `${keys.length}\n`)
    assert.strictEqual(yield* run(["export", "--escaped", "--prefix=\\xff"]), lines)
    const { kvs } = JSON.parse(yield* run(["range", "-w", "json", "--reverse"]))
    assert.deepStrictEqual(kvs.map((kv: any) => kv.keyBase64), keys.toReversed())
    for (const format of ["simple", "table"]) {
      assert.strictEqual(new Set((yield* run(["range", "-w", format])).match(/\\xff\S+/g)).size, keys.length)
    }
  }))
