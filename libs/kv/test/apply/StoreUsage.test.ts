import { Metrics } from "@dkv/telemetry"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Limits from "../../src/Limits.ts"
import { RecentChanges } from "../../src/watch/RecentChanges.ts"
import { open, put, range } from "../Harness.ts"
import { MapStorage } from "../MapStorage.ts"

it.effect("shows the caches against their limits while the state is open", () =>
  Effect.gen(function*() {
    const own = yield* Metrics.own
    const valueOf = (series: string, name: string) =>
      Metrics.samplesOf(own, series).find(({ labels }) => labels.name === name)?.value
    yield* Effect.scoped(Effect.gen(function*() {
      const { apply, show } = yield* open(new MapStorage(), { cacheBytesMax: 100_000, indexBytesMax: 8192 })
      yield* apply([put("a", "1")])
      yield* show(range("a"))
      assert.strictEqual(valueOf("dkv_used_bytes", "row_cache"), Limits.cacheRowOverheadBytes + 2)
      assert.strictEqual(valueOf("dkv_limit_bytes", "row_cache"), 100_000)
      yield* apply(Array.from({ length: 2000 }, (_, at) => put(`key${at}`, "1")))
      assert.closeTo(valueOf("dkv_used_bytes", "key_index")!, 6000, 2192)
      assert.strictEqual(valueOf("dkv_limit_bytes", "key_index"), 8192)
    }))
    assert.isEmpty(Metrics.samplesOf(own, "dkv_used_bytes"))
  }).pipe(Effect.provide(Metrics.layerOwn())))

it("counts the recent changes, also after their block has been filled", () => {
  const recent = new RecentChanges(0)
  const row = { key: new Uint8Array(16), value: new Uint8Array(Limits.recentChangesBytesMax / 4 - 16) }
  const quarters = Array.from({ length: 6 }, () => {
    const before = recent.bytes
    recent.add(row)
    return 4 * before / Limits.recentChangesBytesMax
  })
  assert.deepStrictEqual(quarters, [0, 1, 2, 3, 4, 4])
})
