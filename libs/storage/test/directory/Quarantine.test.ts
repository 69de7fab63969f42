import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit } from "effect"
import { Disk } from "../../src/disk/Disk.ts"
import * as MemoryDisk from "../../src/disk/MemoryDisk.ts"
import * as Quarantine from "../../src/directory/Quarantine.ts"

const made = Effect.gen(function*() {
  const { disk, memory } = yield* MemoryDisk.make
  yield* disk.makeDirectory("/data/log")
  yield* disk.makeDirectory("/data/state/000001")
  yield* disk.makeDirectory("/data/damaged/old/log")
  memory.put("/data/log/1.log", Uint8Array.of(1))
  memory.put("/data/state/000001/a", Uint8Array.of(2))
  memory.put("/data/damaged/old/log/1.log", Uint8Array.of(3))
  memory.put("/data/member.json", Uint8Array.of(4))
  const move = Effect.provideService(Quarantine.move("/data", "new", ["log", "state"]), Disk, disk)
  const check = Effect.gen(function*() {
    assert.deepStrictEqual(yield* disk.list("/data"), ["damaged", "member.json"])
    assert.deepStrictEqual(yield* disk.list("/data/damaged"), ["new"])
    assert.deepStrictEqual([...memory.content("/data/damaged/new/log/1.log")], [1])
    assert.deepStrictEqual([...memory.content("/data/damaged/new/state/000001/a")], [2])
  })
  return { disk, memory, move, check }
})

describe("Quarantine", () => {
  it.effect("moves the named files and removes those of an earlier damage", () =>
    Effect.gen(function*() {
      const { check, memory, move } = yield* made
      yield* move
      memory.crash()
      yield* memory.restart
      yield* check
    }))

  it.effect("loses none of the moved files if it is repeated after a crash at any step", () =>
    Effect.gen(function*() {
      for (let step = 1;; step++) {
        const { check, memory, move } = yield* made
        memory.crashAt(memory.steps() + step)
        const outcome = yield* Effect.exit(move)
        if (Exit.isSuccess(outcome)) return assert.isAbove(step, 5)
        yield* memory.restart
        yield* move
        yield* check
      }
    }))

  it.effect("keeps the moved files if there is only an empty directory with a lock in their place", () =>
    Effect.gen(function*() {
      const { check, disk, memory, move } = yield* made
      yield* move
      yield* disk.makeDirectory("/data/log")
      memory.put("/data/log/LOCK", Uint8Array.of(1))
      yield* move
      yield* check
    }))
})
