/** When the cleaner pauses or delays writes, and which disk space it asks the storage to free. */
import type { Storage } from "@dkv/storage"
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Fiber, Latch } from "effect"
import { TestClock } from "effect/testing"
import * as Command from "../../src/command/Command.ts"
import { type Machine, open, put, turns } from "../Harness.ts"
import { MapStorage } from "../MapStorage.ts"

const compactAll = (kv: Machine) =>
  Effect.flatMap(kv.reader.revision, (revision) => kv.applyBytes([Command.encodeCompaction(revision)]))

describe("the cleaner", () => {
  it.effect("frees the newly compacted history, and the whole state only if many older rows are gone", () =>
    Effect.gen(function*() {
      const freed = new Set<string>()
      const kv = yield* open({
        ...new MapStorage().service,
        sizeBytes: Effect.succeed(100_000),
        reclaim: (from) => Effect.sync(() => void freed.add(from[0] === 0 ? "all" : "history"))
      })
      yield* kv.apply([put("large", "x".repeat(50_000))])
      for (const [key, expected] of [["small", "history"], ["large", "all"], ["small", "history"]] as const) {
        freed.clear()
        yield* kv.apply([put(key, "")])
        yield* compactAll(kv)
        yield* kv.reader.freeSpace!(false)
        assert.deepStrictEqual([...freed], [expected])
      }
    }))

  it.effect.each([
    { name: "pauses after a step in a quiet store", isBusy: false },
    { name: "makes no pause while new revisions come faster than it removes old ones", isBusy: true }
  ])("$name", ({ isBusy }) =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      const freedAt: Array<number> = []
      const reclaim: Storage.Storage["Service"]["reclaim"] = () =>
        Effect.map(Clock.currentTimeMillis, (now) => void freedAt.push(now))
      // The cleaner measures the state before its first step. That takes one second here, and so does the step.
      let isSlow = false
      const sizeBytes = Effect.suspend(() => Effect.as(isSlow ? Effect.sleep(1000) : Effect.void, 1))
      const kv = yield* open({ ...storage.service, reclaim, sizeBytes })
      const second = Effect.andThen(turns(100), TestClock.adjust(1000))
      yield* kv.apply([put("a", "1"), put("a", "2")])
      isSlow = true
      yield* compactAll(kv)
      yield* turns(100)
      isSlow = false
      if (isBusy) yield* kv.apply([put("a", "3")])
      yield* storage.gate.close
      yield* Effect.replicateEffect(second, 2)
      yield* storage.gate.open
      yield* Effect.replicateEffect(second, 2)
      assert.strictEqual(freedAt[0], isBusy ? 2000 : 3000)
    }))

  it.effect.each([
    { name: "delays nothing before the next compaction", isOvertaken: false, delay: 0 },
    { name: "delays nothing while it keeps pace", isSlow: false, delay: 0 },
    { name: "that is behind delays many writes until its step ends", stepMillis: 30, delay: 30 },
    { name: "delays them for at most 100 ms", delay: 100 },
    { name: "does not delay a few small writes", puts: 255, delay: 0 },
    { name: "delays a few large writes", puts: 3, bytes: 600_000, delay: 100 }
  ])(
    "$name",
    ({ bytes = 1, delay, isOvertaken = true, isSlow = true, puts = 300, stepMillis = 500 }) =>
      Effect.gen(function*() {
        const { service } = new MapStorage()
        const [begins, scans] = [Latch.makeUnsafe(true), Latch.makeUnsafe(true)]
        const kv = yield* open({
          ...service,
          sizeBytes: begins.whenOpen(Effect.succeed(1)),
          scan: (options) => scans.whenOpen(service.scan(options))
        })
        yield* kv.apply([put("a", "1"), put("a", "2")])
        yield* begins.close
        yield* kv.applyBytes([Command.encodeCompaction((yield* kv.reader.revision) - 1)])
        yield* turns(100)
        if (isSlow) yield* kv.apply([put("a", "3")])
        if (isOvertaken) yield* compactAll(kv)
        yield* Effect.all([scans.close, begins.open, turns(100)])
        const writes = Effect.replicateEffect(Effect.suspend(() => kv.apply([put("a", "x".repeat(bytes))])), puts)
        const write = yield* Effect.forkChild(Effect.andThen(writes, Clock.currentTimeMillis))
        yield* Effect.forkChild(Effect.delay(scans.open, stepMillis))
        yield* Effect.replicateEffect(Effect.andThen(turns(100), TestClock.adjust(10)), 60)
        assert.strictEqual(yield* Fiber.join(write), delay)
      })
  )
})
