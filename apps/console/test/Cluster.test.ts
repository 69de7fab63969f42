/** What the page of the cluster computes. */
import { assert, describe, it } from "vitest"
import * as Limits from "../src/Limits.ts"
import * as Majority from "../src/pages/cluster/Majority.ts"
import { isMissing } from "../src/pages/cluster/Members.ts"
import * as Samples from "../src/pages/cluster/Samples.ts"

/** A capital letter does not answer. */
const voters = (names: string) => [...names].map((name) => ({ name, answers: name === name.toLowerCase() }))

it.each([
  [
    "abcde",
    "abcd",
    false,
    "The cluster goes from 5 to 4 voters, and the majority stays 3. It can then lose 1 more voter."
  ],
  [
    "abc",
    "ab",
    true,
    "The cluster goes from 3 to 2 voters, and the majority stays 2. The loss of any further voter then stops the cluster."
  ],
  [
    "abC",
    "aC",
    true,
    "The cluster goes from 3 to 2 voters, and the majority stays 2. C does not answer. That leaves no majority, so the cluster refuses the change."
  ],
  ["a", "", true, "This is the last voter, so the cluster refuses to remove it."]
])(
  "a change from the voters %s to %s is explained",
  (before, after, isRisky, sentences) =>
    assert.deepStrictEqual(Majority.outlook(voters(before), voters(after)), { isRisky, sentences })
)

it("a member that is too slow for the survey is not missing while it answers the leader", () => {
  const leader: any = { member: { isLeader: true }, status: { role: "Leader" } }
  const late = (state: object, members = [leader]): boolean =>
    isMissing({ hasAnswered: false, ...state } as any, members)
  assert.isFalse(late({ presence: "active", behindEntries: 0 }))
  assert.isFalse(late({ presence: "active" }, [{ member: { isLeader: true } }]), "the leader is slow too")
  assert.isTrue(late({ presence: "active" }), "a new leader has had no answer from it")
  assert.isTrue(late({ presence: "silent", behindEntries: 0 }))
  assert.isTrue(late({ presence: "unknown" }, []))
  assert.isFalse(late({ presence: "unknown", hasAnswered: true }, []), "it is only older")
})

describe("the charts", () => {
  /** `quick` calls have taken up to 1 ms, and `slow` ones up to 3 ms. */
  const reading = (clockMillis: number, quick: number, slow: number): any => {
    const calls = {
      count: quick + slow,
      buckets: [{ micros: 1000, count: quick }, { micros: 3000, count: quick + slow }]
    }
    return [{ member: { id: "a" }, activity: { clockMillis, calls, syncs: { count: 0, buckets: [] } } }]
  }
  const pointsOf = (...all: ReadonlyArray<readonly [millis: number, members: any]>) =>
    all.reduce<ReadonlyArray<Samples.Sample>>((samples, [millis, members]) => Samples.add(samples, millis, members), [])
      .map(({ points }) => points.get("a"))

  it("show what has happened between two readings, by the clock of the member", () =>
    assert.deepStrictEqual(
      pointsOf([0, reading(0, 0, 500)], [1000, reading(2000, 98, 502)])[1],
      { calls: 50, latency: 2, sync: null, size: null }
    ))

  it("have a gap after a restart and after a pause", () =>
    assert.deepStrictEqual(
      pointsOf([0, reading(9000, 50, 0)], [1000, reading(10, 1, 0)], [60_000, reading(59_010, 99, 0)]).map((point) =>
        point?.calls ?? null
      ),
      [null, null, null, null]
    ))

  it("forget old samples", () => {
    const hour = Array.from({ length: 3600 }, (_, at) => [1000 * at, reading(1000 * at, at, 0)] as const)
    assert.lengthOf(pointsOf(...hour), Limits.chartMillis / 1000)
  })
})
