import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { expect, it, onTestFinished } from "vitest"
import * as Limits from "../src/base/Limits.ts"
import * as Stacks from "../src/base/errors/Stacks.ts"

const errorOf = (message: string, places: ReadonlyArray<string>, cause?: Error): Error =>
  Object.assign(new Error(message, { cause }), {
    stack: [`Error: ${message}`, ...places.map((place) => `    at ${place}`)].join("\n")
  })

const library = "query (/app/node_modules/pg/client.js:3:1)"
const own = "async charge (/app/pay.ts:7:2)"
const runtime = ["start (file:///app/node_modules/dkv/dist/shared/a.js:1:1)", "run (node:async_hooks:9:9)"]

it("a stack begins at the frame of the program, and has none of dkv", () => {
  expect(Stacks.of(errorOf("no", [library, own, ...runtime]))).toBe(`Error: no\n    at ${own}`)
  expect(Stacks.of(errorOf("no", [library, ...runtime]))).toBe(`Error: no\n    at ${library}`)
  expect(Stacks.of(errorOf("no", runtime))).toBeUndefined()
  expect(Stacks.of("no")).toBeUndefined()
})

it("a stack has those of the causes, and stays the same when it is stored again", () => {
  const stack = Stacks.of(errorOf("outer", [own], errorOf("inner", [library])))
  expect(stack).toBe(`Error: outer\n    at ${own}\nCaused by: Error: inner\n    at ${library}`)
  expect(Stacks.of(Stacks.restore(new Error("outer"), stack))).toBe(stack)
})

it("a message that looks like frames is no frame, and a long stack loses whole lines", () => {
  expect(Stacks.of(errorOf("a\n    at b (/c.js:1:1)", [own]))).toBe(`Error: a at b (/c.js:1:1)\n    at ${own}`)
  const long = `f (/${"a".repeat(200)}.ts:1:1)`
  const stack = Stacks.of(errorOf("x".repeat(100_000), Array.from({ length: 1000 }, () => long)))!
  expect(stack.length).toBeLessThanOrEqual(Limits.stackLengthMax)
  expect(stack.endsWith(long)).toBe(true)
})

it("a stack follows a source map, in a file of its own or inline, and passes a broken one", () => {
  const directory = mkdtempSync(join(tmpdir(), "dkv maps "))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  // The second line of the output comes from line 11, column 5 of the source.
  const map = JSON.stringify({ version: 3, sources: ["src/pay.ts"], names: [], mappings: ";AAUI" })
  writeFileSync(join(directory, "pay.js.map"), map)
  const placeOf = (name: string, link: string): string | undefined => {
    writeFileSync(join(directory, name), `\nthrow 1\n//# source${"MappingURL"}=${link}\n`)
    return Stacks.of(errorOf("no", [`${join(directory, name)}:2:1`]))?.split("at ")[1]
  }
  expect(placeOf("pay.js", "pay.js.map")).toBe(join(directory, "src/pay.ts:11:5"))
  expect(placeOf("inline.js", `data:application/json;base64,${btoa(map)}`)).toBe(join(directory, "src/pay.ts:11:5"))
  expect(placeOf("broken.js", "missing.map")).toBe(join(directory, "broken.js:2:1"))
  // A development server writes the file anew.
  writeFileSync(join(directory, "saved.js.map"), map.replace("pay.ts", "saved.ts"))
  expect(placeOf("pay.js", "saved.js.map")).toBe(join(directory, "src/saved.ts:11:5"))
})
