/** How long a transaction waits for the callers of the last one. */
import { assert, it } from "@effect/vitest"
import { Clock, Duration, Effect, Schema } from "effect"
import { Rpc } from "effect/rpc"
import * as Limits from "@dkv/shards/base/Limits"
import { Actor } from "../src/index.ts"
import { CommitLinger } from "@dkv/shards/storage/CommitLinger"
import { withSleep } from "@dkv/workflows/body/BodyScheduler"
import * as Runners from "./Runners.ts"
import { millisOf, test } from "./Virtual.ts"

it("a transaction waits for the units of the last one, for a part of its time", () => {
  const linger = new CommitLinger()
  linger.onCommit(2, 100, 108)
  assert.deepStrictEqual([linger.millis(108), linger.millis(111), linger.millis(200)], [4, 1, 0])
  assert.deepStrictEqual([linger.onUnit(), linger.millis(108)], [false, 4])
  assert.deepStrictEqual([linger.onUnit(), linger.millis(108), linger.onUnit()], [true, 0, false])
  linger.onCommit(1, 0, 60_000)
  assert.strictEqual(linger.millis(60_000), Limits.lingerCommitMillisMax)
})

const Counter = Actor.make("Counter", { state: Schema.Int, initial: 0, calls: [Rpc.make("Add")] })

/** A `TestClock` may stand still, so a transaction must not wait for it. */
for (const [clock, fields, expected] of [["real", {}, 11], ["test", { adjust: Effect.void }, 20]] as const) {
  test(
    `two callers that begin apart need ${expected} commits for 20 calls with a ${clock} clock`,
    Effect.fnUntraced(function*() {
      const { owners, process } = yield* Runners.make
      let commits = 0
      const counters = Counter.toLayer((self) => ({ Add: () => self.set(self.state + 1) }))
      yield* Effect.updateService(Clock.Clock, (own) => ({
        ...withSleep(own, (millis) => own.sleep(Duration.millis(millis))),
        ...fields
      }))(
        process(counters, {}, { around: (commit) => Effect.suspend(() => (commits++, Effect.delay(commit, 20))) })
      )
      yield* owners
      const { run } = yield* process()
      // A caller needs a moment for its next call.
      const calls = (id: string, times: number) =>
        Effect.replicateEffect(Effect.delay(Counter.call(id).Add(), 2), times)
      yield* run(Effect.andThen(calls("a", 1), calls("b", 1)))
      commits = 0
      const millis = yield* millisOf(
        run(Effect.all([calls("a", 10), Effect.delay(calls("b", 10), 10)], { concurrency: 2 }))
      )
      assert.strictEqual(commits, expected)
      // The wait ends when the other caller is back.
      assert.isBelow(millis, expected * (20 + Limits.lingerCommitMillisMax - 1))
    })
  )
}
