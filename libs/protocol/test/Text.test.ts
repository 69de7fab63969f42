import { assert, describe, it } from "@effect/vitest"
import * as Address from "../src/text/Address.ts"
import * as TimeText from "../src/text/TimeText.ts"

describe("an address that a user typed", () => {
  const table: ReadonlyArray<readonly [text: string, address: string | undefined]> = [
    ["localhost:3001", "localhost:3001"],
    ["http://localhost:3001/", "localhost:3001"],
    ["HTTP://host/", "host:3000"],
    ["host", "host:3000"],
    [" host ", "host:3000"],
    [":3001", ":3001"],
    ["3001", ":3001"],
    ["[::1]:3001", "[::1]:3001"],
    ["[::1]", "[::1]:3000"],
    ["::1", "[::1]:3000"],
    ["::1:3001", undefined],
    ["https://host", undefined],
    ["http://host/path", undefined],
    ["user@host", undefined],
    ["host:port", undefined],
    ["host:70000", undefined],
    ["a b", undefined],
    ["", undefined]
  ]
  for (const [text, expected] of table) {
    it(`${JSON.stringify(text)} is ${expected ?? "none"}`, () => {
      const address = Address.fromText(text, 3000)
      assert.strictEqual(address && Address.format(address), expected)
    })
  }
})

describe("a time that a user typed", () => {
  const table: ReadonlyArray<readonly [text: string, millis: number | undefined]> = [
    ["500", 500],
    ["500ms", 500],
    ["5s", 5000],
    [" 5 S ", 5000],
    ["1.5s", 1500],
    ["1m30s", 90_000],
    ["2 hours", 7_200_000],
    ["5sec", 5000],
    ["1.5", undefined],
    ["-5s", undefined],
    ["5x", undefined],
    ["soon", undefined],
    ["", undefined]
  ]
  for (const [text, expected] of table) {
    it(`${JSON.stringify(text)} is ${expected ?? "none"}`, () => {
      assert.strictEqual(TimeText.parse(text)?.millis, expected)
    })
  }

  it("has a flag for its unit", () => {
    assert.deepStrictEqual([TimeText.parse("5")?.hasUnit, TimeText.parse("5ms")?.hasUnit], [false, true])
  })
})
