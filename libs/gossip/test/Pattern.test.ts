import { assert, it } from "@effect/vitest"
import { Result } from "effect"
import { attempt } from "../src/Bytes.ts"
import * as Key from "../src/grants/Key.ts"
import * as Pattern from "../src/grants/Pattern.ts"
import { dice } from "./signing.ts"

const passes = (check: (text: string) => string) => (text: string) => Result.isSuccess(attempt(() => check(text)))

it.each([
  ["/my/**/sta*", "/my/key/state /my/state /my/a/b/sta", "/my/state/x /mystate /x/my/state"],
  ["/a/**", "/a /a/b /a/b/c", "/ab /b/a"],
  ["/**", "/a /a/b", ""],
  ["/a/*", "/a/b /a/.b", "/a /a/b/c"],
  ["/a**", "/a /ab", "/a/b"],
  ["/a?c", "/abc /a😀c", "/ac /a/c /abbc"],
  ["/[a-c_-]x", "/bx /_x /-x", "/dx /x"],
  ["/a[!b]c", "/axc", "/abc /a/c"],
  ["/a[+-9]c", "/a.c", "/a/c"],
  ["/{a,b{c,},*x}", "/a /bc /b /yx", "/ab /y/x"],
  ["/a\\*", "/a*", "/ab"]
])("%s matches %s, and not %s", (pattern, yes, no) => {
  assert.strictEqual(`${yes} ${no}`.trim().split(" ").filter((key) => Pattern.matches(pattern, key)).join(" "), yes)
})

it("malformed patterns are refused", () => {
  const bad = ["", "/", "a", "/a/", "/a//b", "/[", "/[]", "/[b-a]", "/{a", "/{a/b}", "/a\\", `/${"é".repeat(128)}`]
  assert.deepStrictEqual(bad.filter(passes(Pattern.check)), [])
})

it("a key is one or more segments without blanks", () => {
  const good = ["/a", "/my/Key/v1.2", "/..", "/a_b-c", "/größe", `/${"a".repeat(511)}`]
  const bad = ["", "/", "a/b", "/a/", "//a", "/a b", "/a\n", "/\ud800", `/${"a".repeat(512)}`]
  assert.deepStrictEqual([...good, ...bad].filter(passes(Key.check)), good)
})

it("random patterns agree with regular expressions, and their keys have the prefix", () => {
  const roll = dice(3)
  const pieces = [
    ["a", "a"],
    ["b", "b"],
    ["a*", "a[^/]*"],
    ["?", "[^/]"],
    ["[!a]", "[^a/]"],
    ["{ab,*b,}", "(ab|[^/]*b|)"]
  ]
  const some = <A>(make: () => A) => Array.from({ length: 1 + roll(3) }, make)
  let matchCount = 0
  for (let round = 0; round < 5000; round++) {
    const parts = some(() => roll(3) === 0 ? [["/**", "(/[^/]+)*"]] : [["/", "/"], ...some(() => pieces[roll(6)]!)])
      .flat()
    const [pattern, expression] = [0, 1].map((side) => parts.map((part) => part[side]).join(""))
    const key = some(() => `/${some(() => "ab"[roll(2)]).join("")}`).join("")
    const matches = new RegExp(`^${expression}$`).test(key)
    assert.strictEqual(Pattern.matches(pattern!, key), matches, `${pattern} ${key}`)
    assert.isTrue(!matches || key.startsWith(Pattern.prefixOf(pattern!)))
    matchCount += Number(matches)
  }
  assert.isAbove(matchCount, 500)
})

it("the steps of matching are linear in the key", () => {
  for (const pattern of [`/${"a*".repeat(127)}b`, `/${"{a,a,}".repeat(42)}b`, `${"/**".repeat(84)}/b`]) {
    const allowance = { steps: 2 * 256 * 512 }
    assert.isFalse(Pattern.matches(pattern, `/${"a".repeat(511)}`, allowance))
    assert.isAbove(allowance.steps, 0)
  }
})
