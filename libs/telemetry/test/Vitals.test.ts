import { assert, it } from "@effect/vitest"
import { Effect, Exit, Scope } from "effect"
import { Metrics, Vitals } from "../src/index.ts"

it.effect("a source ends with its scope, and does not remove the one that has replaced it", () =>
  Effect.gen(function*() {
    const scopes = [yield* Scope.make(), yield* Scope.make()] as const
    for (const [diskFreeBytes, scope] of scopes.entries()) {
      yield* Scope.provide(Vitals.report("disk", () => ({ diskFreeBytes })), scope)
    }
    yield* Scope.close(scopes[0], Exit.void)
    assert.deepStrictEqual(yield* Vitals.read, { diskFreeBytes: 1 })
    yield* Scope.close(scopes[1], Exit.void)
    assert.deepStrictEqual(yield* Vitals.read, {})
  }).pipe(Effect.provide(Metrics.layerOwn())))
