import { expect, it } from "vitest"
import * as Limits from "../../src/archive/Limits.ts"
import type { End, Head } from "../../src/archive/Records.ts"
import * as Verdict from "../../src/archive/Verdict.ts"

const last = { index: 10, term: 3, digest: "ten" }

const leader: Verdict.Leader = {
  cluster: "own",
  formerClusters: ["before"],
  writer: "me",
  term: 5,
  appliedIndex: 12,
  previousIndex: 0,
  entry: last
}

const verdictOf = (head: Partial<Head>, own: Partial<Verdict.Leader> = {}, ageMillis = 0): string => {
  const end = {
    ageMillis,
    head: { cluster: "own", former: [], writer: "earlier", term: 4, last, ...head }
  } as unknown as End
  return Verdict.ofLeader("url", end, { ...leader, ...own })._tag
}

it("a leader follows itself and earlier leaders, also if its log begins right after their last entry", () => {
  expect([verdictOf({}), verdictOf({ writer: "me", term: 5 }), verdictOf({}, { entry: undefined, previousIndex: 10 })])
    .toEqual([
      "Own",
      "Own",
      "Own"
    ])
})

it.each<[string, Partial<Head>]>([
  ["has led in its term", { term: 5 }],
  ["has led in a later term", { term: 6 }],
  ["has a longer log", { last: { ...last, index: 13 } }],
  ["has an entry of another term", { last: { ...last, term: 4 } }],
  ["has another entry of the same term", { last: { ...last, digest: "other" } }]
])("a leader stops for a copy of its data that %s", (_, head) => expect(verdictOf(head)).toBe("Replaced"))

it("a leader that cannot compare its log waits for silence, because it may be a copy that has gone its own way", () => {
  const compacted = { entry: undefined, previousIndex: 11 }
  expect([0, Limits.silenceMillis].map((age) => verdictOf({}, compacted, age))).toEqual(["Wait", "Anew"])
  expect(verdictOf({ writer: "me", term: 5 }, compacted)).toBe("Own")
})

it("a recovered cluster goes on with a new base, once its former one is silent", () => {
  expect([0, Limits.silenceMillis].map((age) => verdictOf({ cluster: "before" }, {}, age))).toEqual(["Wait", "Anew"])
})

it("a leader never writes to the history of another store", () => {
  expect(verdictOf({ cluster: "other" }, {}, Infinity)).toBe("Other")
})
