import { assert, it } from "@effect/vitest"
import * as Syntax from "../src/Syntax.ts"

it("finds all forms of imports, and none in comments or strings", () => {
  const text = `/* µ 🙂 import { a } from "comment" */
import b from "b"; import type { C } from 'c'
import "d"
export * as E from "e"
export { f, g } from "f"
const h: import("g").G = await import("h")
export const example = \`
import { j } from "string"\`
export { b }`
  const imports = Syntax.importsOf("A.ts", text)
  assert.strictEqual(imports.map(({ line, specifier }) => specifier + line).join(" "), "b2 c2 d3 e4 f5 g6 h6")
  assert.strictEqual(imports.map(({ start }) => text[start]).join(""), "bcdefgh")
  assert.lengthOf(Syntax.importsOf("A.js", `export {} from "a"`), 1)
})

it("finds all forms of exports, with their origins", () => {
  const text = `import * as A from "a"; import { b as c } from "b"
export { A, c as d }
export * from "e"
export type * as F from "f"
export const { g, h: i } = A, j = 1
export declare namespace K { export interface Inner {} }`
  assert.sameMembers(
    Syntax.exportsOf("A.ts", text).map(({ from, name }) => from ? `${name} ${from.specifier}.${from.name}` : name),
    ["A a.*", "d b.b", "undefined e.*", "F f.*", "g", "i", "j", "K"]
  )
})

it("reports a syntax error with its place", () => {
  assert.throws(() => Syntax.importsOf("A.ts", "\nimport { from"), /^A\.ts:2: /)
})
