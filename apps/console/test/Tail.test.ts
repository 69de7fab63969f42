import { expect, it } from "vitest"
import * as Limits from "../src/Limits.ts"
import * as Tail from "../src/pages/actors/Tail.ts"

const pageOf = (
  id: string,
  first: number,
  all: ReadonlyArray<Omit<Tail.Page["items"][number], "position">>
): Tail.Page => ({
  items: all.map((entry, at) => ({ ...entry, position: `${id}-${first + at}` })),
  position: `${id}-${first + all.length - 1}`,
  hasMore: false
})

it("the tokens of each attempt are joined, also among those of another step", () => {
  const parts = Tail.partsOf(Tail.extended(
    undefined,
    pageOf("s", 1, [
      { value: "one" },
      { value: "two" },
      { value: "Bad", step: "ask@x", attempt: "s-3" },
      { value: "Good", step: "ask@x", attempt: "s-4" },
      { value: "other", step: "ask@y", attempt: "s-5" },
      { value: " day", step: "ask@x", attempt: "s-4" },
      { value: { done: true } }
    ])
  ))
  expect(parts.map((part) => [part.step, part.hasFailed, Tail.textOf(part, true)])).toEqual([
    [undefined, false, "one\ntwo"],
    ["ask", true, "Bad"],
    ["ask", false, "Good day"],
    ["ask", false, "other"],
    [undefined, false, `{"done": true}`]
  ])
  expect(Tail.textOf(parts[2]!, false)).toBe("Good\n day")
})

it("a tail begins again after a gap, and with a new stream", () => {
  const tail = Tail.extended(undefined, pageOf("s", 1, [{ value: "a" }]))
  const after = (page: Tail.Page) => Tail.extended(tail, page).entries.map(({ text }) => text)
  expect(after(pageOf("s", 2, [{ value: "b" }]))).toEqual(["a", "b"])
  expect(after(pageOf("s", 3, [{ value: "c", missed: 1 }]))).toEqual(["c"])
  expect(after(pageOf("t", 1, [{ value: "d" }]))).toEqual(["d"])
})

it.each([[3000, 1], [40, 2 ** 20]])("a tail keeps only the end of %d entries of length %d", (count, length) => {
  const value = "x".repeat(length)
  const { entries } = Tail.extended(undefined, pageOf("s", 1, Array.from({ length: count }, () => ({ value }))))
  expect(entries.at(-1)?.position).toBe(`s-${count}`)
  expect(entries.length).toBeLessThanOrEqual(Limits.tailEntries)
  expect(entries.map(({ text }) => text).join("").length).toBeLessThanOrEqual(Limits.shownLength)
})
