import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Logger } from "effect"
import { TestClock } from "effect/testing"
import * as Fs from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { onTestFinished } from "vitest"
import * as BackupHook from "../../src/backup/BackupHook.ts"

/** Each file holds its number. */
const directory = (...numbers: ReadonlyArray<number>) => {
  const path = Fs.mkdtempSync(join(tmpdir(), "dkv-hook-"))
  onTestFinished(() => Fs.rmSync(path, { recursive: true }))
  const fileOf = (number: number): string => join(path, `a-00000${number}-2026-03-01T120000Z-c1-f.dkv`)
  const save = (number: number): void => Fs.writeFileSync(fileOf(number), String(number))
  numbers.forEach(save)
  const taken: Array<number> = []
  const warnings: Array<string> = []
  const catchUp = (before: BackupHook.Hook = () => {}) =>
    BackupHook.catchUp({ path, member: "a", clusterId: "c1" }, async (backup) => {
      await before(backup)
      taken.push(Number(Fs.readFileSync(backup.path, "utf8")))
    }).pipe(Effect.provide(Logger.layer([Logger.make(({ message }) => void warnings.push(String(message)))])))
  return { path, fileOf, save, taken, warnings, catchUp }
}

it.effect("the hook gets each finished backup of its member once, also across starts", () =>
  Effect.gen(function*() {
    const { catchUp, path, save, taken, warnings } = directory(1, 2)
    for (const name of ["a-next.part", "b-000007-2026-03-01T120000Z-c1-f.dkv"]) Fs.writeFileSync(join(path, name), "7")
    yield* catchUp()
    save(3)
    yield* catchUp()
    assert.deepStrictEqual([taken, warnings], [[1, 2, 3], []])
  }))

it.effect("a failed backup is offered again, but not after a newer one has succeeded", () =>
  Effect.gen(function*() {
    const { catchUp, save, taken, warnings } = directory(1)
    const refuseFirst: BackupHook.Hook = ({ name }) => name.includes("000001") && Promise.reject(new Error("no bucket"))
    assert.isFalse(yield* catchUp(refuseFirst))
    save(2)
    assert.isTrue(yield* catchUp(refuseFirst))
    yield* catchUp()
    assert.deepStrictEqual(taken, [2])
    assert.lengthOf(warnings.filter((line) => /failed for a-000001.*no bucket/.test(line)), 2)
  }))

it.effect("a slow hook keeps its file when the member removes it, and a warning counts the missed ones", () =>
  Effect.gen(function*() {
    const { catchUp, fileOf, path, taken, warnings } = directory(1, 2, 3)
    yield* catchUp(() => [1, 2].forEach((number) => Fs.rmSync(fileOf(number), { force: true })))
    assert.deepStrictEqual(taken, [1, 3])
    assert.match(warnings.join(), /^onBackup has missed 1 of the backups before a-000003/)
    assert.notInclude(Fs.readdirSync(path), ".a-offered")
  }))

it.effect.each(["an hour", "a stop"])(
  "a hook that hangs is aborted by %s, and gets its backup again",
  (end) =>
    Effect.gen(function*() {
      const { catchUp, taken } = directory(1)
      const begun = Promise.withResolvers<AbortSignal>()
      const hanging = yield* Effect.forkChild(catchUp(({ signal }) => new Promise(() => begun.resolve(signal))))
      const signal = yield* Effect.promise(() => begun.promise)
      yield* end === "a stop" ? Fiber.interrupt(hanging) : TestClock.adjust("1 hour")
      yield* Fiber.await(hanging)
      assert.isTrue(signal.aborted)
      yield* catchUp()
      assert.deepStrictEqual(taken, [1])
    })
)
