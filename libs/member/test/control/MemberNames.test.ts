import { assert, describe, it } from "@effect/vitest"
import { MemberNames } from "../../src/control/MemberNames.ts"
import * as Limits from "../../src/Limits.ts"

const idOf = (number: number): string => number.toString(16).padStart(16, "0")
const [a, b, formerB, stranger] = [idOf(1), idOf(2), idOf(3), idOf(4)]

describe("a line of the log", () => {
  const names = new MemberNames()
  names.note([{ id: a, name: "a$&" }, { id: b, name: "b" }, { id: formerB, name: "b" }, { id: stranger }])

  it.each([
    [`Member ${a} leads, not ${b}: ask member ${b}.`, "a$& leads, not b: ask b."],
    [`this is member ${b}, not ${formerB}`, `this is b (member ${b}), not b (member ${formerB})`]
  ])("gets names: %s", (line, named) => assert.strictEqual(names.replaceIds(line), named))

  it.each([
    `b (member ${b}) runs`,
    `see damaged/${a} and ${a}-state`,
    `the key "${a}"`,
    `member ${stranger} is unknown`
  ])("keeps its id: %s", (line) => assert.strictEqual(names.replaceIds(line), line))
})

it("at the limit, the name that was not seen for longest is dropped", () => {
  const names = new MemberNames()
  const all = Array.from({ length: Limits.memberNamesMax + 1 }, (_, at) => ({ id: idOf(at), name: `m${at}` }))
  names.note([...all.slice(0, -1), all[0]!, all.at(-1)!])
  assert.deepStrictEqual([0, 1, 2].map((at) => names.nameOf(idOf(at))), ["m0", undefined, "m2"])
})
