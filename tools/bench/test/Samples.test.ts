import { assert, it } from "@effect/vitest"
import * as Samples from "../src/soak/Samples.ts"

const scrape = (start: number, fast: number, all: number) =>
  Samples.parse(`# TYPE process_start_time_seconds gauge
process_start_time_seconds ${start}
dkv_disk_used_bytes{part="log"} 1048576
dkv_disk_used_bytes{part="state"} 2097152
dkv_call_duration_seconds_bucket{kind="write",le="0.001"} ${fast}
dkv_call_duration_seconds_bucket{kind="write",le="0.5"} ${all}
dkv_call_duration_seconds_bucket{kind="write",le="+Inf"} ${all}
dkv_call_duration_seconds_bucket{kind="read",le="+Inf"} 7
`)

it("adds up the parts of a series, and does not invent a missing one", () => {
  const { disk, memory } = Samples.make(0, scrape(1, 0, 0), new Map())
  assert.deepStrictEqual([disk, memory], [3, NaN])
})

it("takes the latency of the calls since the last scrape of the same process", () => {
  const before = scrape(1, 0, 100)
  assert.strictEqual(Samples.make(0, scrape(1, 100, 200), before).write, 1)
  assert.strictEqual(Samples.make(0, scrape(2, 100, 200), before).write, 500)
  assert.isNaN(Samples.make(0, before, before).write)
})

it("takes the median of each quarter", () => {
  const empty = Samples.make(0, new Map(), new Map())
  const samples = [1, 2, 90, 4, 5, 6, 7, 8, 9, 10, 11, 12].map((memory, at) => ({ ...empty, minute: at + 1, memory }))
  assert.deepStrictEqual([1, 2, 3, 4].map((quarter) => Samples.inQuarter(samples, "memory", quarter, 12)), [
    2,
    5,
    8,
    11
  ])
})
