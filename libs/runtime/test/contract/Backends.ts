/** What the contract suites share. Each runs against dkv and against a store of Effect, which shows that the suite is right. */
import { Client } from "@dkv/client"
import { start, type world } from "@dkv/fixtures/Members"
import { SqliteClient } from "@effect/sql-sqlite-node"
import { Clock, Effect, Layer } from "effect"
import type { Scope } from "effect"
import { TestClock } from "effect/testing"
import { inVirtualTime } from "../Virtual.ts"

export type World = Layer.Success<typeof world>

/** The client of a new member in memory, whose endpoint is `a`. */
export const member = Layer.effect(
  Client.Client,
  Effect.flatMap(start("a"), ({ ready }) => Effect.map(ready, ({ client }) => client))
)

export const sqlite = SqliteClient.layer({ filename: ":memory:" })

/** Virtual time that begins after the epoch of Effect's ids. */
export const virtually = <A, E>(test: Effect.Effect<A, E, Scope.Scope | World>): Effect.Effect<A, E> =>
  Effect.andThen(TestClock.setTime(Date.UTC(2026, 0, 1)), inVirtualTime(test))

/** Runs a test whose wall clock moves only when it calls `advance`. Sleeps and deadlines are as usual. */
export const withWallClock = <A, E, R>(
  test: (advance: (millis: number) => void) => Effect.Effect<A, E, R>
): Effect.Effect<A, E, R> =>
  Clock.clockWith((clock) => {
    let now = clock.currentTimeMillisUnsafe()
    return Effect.provideService(test((millis) => now += millis), Clock.Clock, {
      currentTimeMillisUnsafe: () => now,
      currentTimeMillis: Effect.sync(() => now),
      currentTimeNanosUnsafe: () => clock.currentTimeNanosUnsafe(),
      currentTimeNanos: clock.currentTimeNanos,
      monotonicTimeNanosUnsafe: () => clock.monotonicTimeNanosUnsafe(),
      monotonicTimeNanos: clock.monotonicTimeNanos,
      sleep: (duration) => clock.sleep(duration)
    })
  })
