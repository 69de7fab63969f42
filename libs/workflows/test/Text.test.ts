import * as Limits from "@dkv/shards/base/Limits"
import { Effect } from "effect"
import { hash } from "node:crypto"
import { expect, it } from "vitest"
import * as Text from "../src/large/Text.ts"
import * as Values from "../src/large/Values.ts"

const long = (unit: string): string => unit.repeat(Math.ceil(1_100_000 / unit.length))

const samples: Record<string, unknown> = {
  "a string": long("x"),
  "a string that fills its last part": "x".repeat(5 * Limits.partBytes - 2),
  "escapes and characters of three bytes": long("\"\n€\\\0"),
  "surrogate pairs across the ends of the slices": [long("😀"), `x${long("😀")}`],
  "lone surrogates beside pairs": [long("\ud83d😀"), long("😀\ude00"), `x${long("\ud83d😀")}`],
  "strings in fields whose names are numbers": { b: long("b"), 2: long("2"), 1: [null, long("1"), "short"] },
  "fields with special names": JSON.parse(`{"__proto__":"${long("p")}","toJSON":"${long("t")}"}`),
  "a long name, and a field without a value": { [long("n")]: long("v"), none: undefined },
  "the mark of a long string": ["<long>", long("a"), { "<long><long>": "x<long><long><long>" }, long("<long>")],
  "many small values": Array.from({ length: 100_000 }, (_, id) => ({ id, name: "€" }))
}

for (const [name, value] of Object.entries(samples)) {
  it(`the parts and the hash are those of JSON.stringify: ${name}`, async () => {
    const json = JSON.stringify(value)
    const parts = [...Text.parts(Text.of(value))]
    expect(Buffer.concat(parts).equals(Buffer.from(json))).toBe(true)
    expect(parts).toHaveLength(Math.ceil(Buffer.byteLength(json) / Limits.partBytes))
    expect(new Set(parts.slice(0, -1).map(({ length }) => length))).toEqual(new Set([Limits.partBytes]))
    for (const reference of [Values.pack(value)!, await Effect.runPromise(Values.packInTurns(Text.of(value)))]) {
      expect(reference).toEqual({ hash: hash("sha256", json, "base64url"), bytes: Buffer.byteLength(json) })
      expect(JSON.stringify(Values.valueOf(reference)) === json).toBe(true)
    }
  })
}

it("a later change of the value does not reach its text", () => {
  const value = { pages: [long("a")], count: 1 }
  const text = Text.of(value)
  value.pages[0] = "b"
  value.count++
  expect(JSON.stringify(Text.parse(text)) === JSON.stringify({ pages: [long("a")], count: 1 })).toBe(true)
})

it("the event loop goes on while a long string is packed", async () => {
  let turns = 0
  const count = (): NodeJS.Immediate => setImmediate(() => (turns++, next = count()))
  let next = count()
  await Effect.runPromise(Values.packInTurns(Text.of("x".repeat(16 * Limits.partBytes))))
  clearImmediate(next)
  expect(turns).toBeGreaterThanOrEqual(16)
})
