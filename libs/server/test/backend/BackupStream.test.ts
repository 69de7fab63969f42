import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Scope, Stream } from "effect"
import { TestClock } from "effect/testing"
import * as BackupStream from "../../src/backend/memory/BackupStream.ts"
import * as Limits from "../../src/Limits.ts"

const idle = Limits.backupIdleMillis

describe("a backup", () => {
  it.effect("ends when its client has stopped reading, and makes room for another one", () =>
    Effect.gen(function*() {
      const send = BackupStream.sender()
      let open = 0
      const source = Stream.unwrap(Effect.as(
        Effect.acquireRelease(Effect.sync(() => open++), () => Effect.sync(() => open--)),
        Stream.forever(Stream.make(new Uint8Array(1)))
      ))
      const begin = Effect.gen(function*() {
        const scope = yield* Scope.make()
        const pull = yield* Scope.provide(Stream.toPull(send(source)), scope)
        yield* pull
        return { pull, scope }
      })
      const stopped = yield* Effect.forEach(Array.from({ length: Limits.backupsMax }), () => begin)
      assert.match(String(yield* Effect.flip(begin)), /sends other backups already/)
      yield* TestClock.adjust(2 * idle)
      assert.strictEqual(open, 0)
      const { scope } = yield* begin
      for (const { pull } of stopped) assert.match(String(yield* Effect.flip(pull)), /the client has read nothing/)
      for (const each of [scope, ...stopped.map(({ scope }) => scope)]) yield* Scope.close(each, Exit.void)
      assert.strictEqual(open, 0)
    }))

  it.effect("goes on after the member itself was slow", () =>
    Effect.gen(function*() {
      const slow = Stream.mapEffect(
        Stream.make(1, 2),
        (byte) => Effect.delay(Effect.succeed(Uint8Array.of(byte)), 2 * idle)
      )
      const reading = yield* Effect.forkChild(Stream.runCollect(BackupStream.sender()(slow)))
      yield* TestClock.adjust(5 * idle)
      assert.deepStrictEqual(Exit.getSuccess(reading.pollUnsafe()!).pipe((found) => found._tag), "Some")
    }))
})
