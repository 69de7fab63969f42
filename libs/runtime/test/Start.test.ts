/** Faults while a process starts. */
import { ClientError } from "@dkv/client"
import { assert } from "@effect/vitest"
import { Effect, Layer } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import * as Runners from "./Runners.ts"
import { failureOf, test } from "./Virtual.ts"

test(
  "seed 1285: a runner starts although its first lease has ended before its first use",
  Effect.fnUntraced(function*() {
    const { owners, process } = yield* Runners.make
    const ended = new ClientError({ reason: "Invalid", detail: "LeaseNotFound", message: "there is no such lease" })
    let commits = 0
    // The first commit stores the settings, and the second takes a machine id.
    const { address } = yield* process(
      Layer.empty,
      {},
      { around: (commit) => Effect.suspend(() => ++commits === 2 ? Effect.fail(ended) : commit) }
    )
    assert.deepStrictEqual([...yield* owners], [address])
  })
)

const held = new ClientError({ reason: "Invalid", detail: "Unsupported", message: "the upgrade is not complete" })

test(
  "a runner waits for an upgraded cluster whose last member is late",
  Effect.fnUntraced(function*() {
    const { owners, process } = yield* Runners.make
    let commits = 0
    const { address } = yield* process(
      Layer.empty,
      {},
      { around: (commit) => Effect.suspend(() => ++commits <= 20 ? Effect.fail(held) : commit) }
    )
    assert.deepStrictEqual([...yield* owners], [address])
  })
)

test(
  "a runner on a cluster that keeps too low a level fails with the cause",
  Effect.fnUntraced(function*() {
    const { process } = yield* Runners.make
    assert.match(
      yield* failureOf(process(Layer.empty, {}, { around: () => Effect.fail(held) })),
      /level is too low.*upgrade is not complete/
    )
  }),
  2 * Limits.startMillis
)
