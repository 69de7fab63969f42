import { assert, it } from "@effect/vitest"
import { Clock, Duration, Effect } from "effect"
import * as Limits from "../src/Limits.ts"
import * as Pace from "../src/Pace.ts"
import { node, settle } from "./nodes.ts"
import { alice, grant, revocation, root, signed } from "./signing.ts"

const clockWith = (parts: (clock: Clock.Clock) => Partial<Clock.Clock>) =>
  Effect.provideServiceEffect(Clock.Clock, Effect.map(Clock.Clock, (clock) => ({ ...clock, ...parts(clock) })))

it.effect("many fibers share one slice of time", () => {
  let millis = 0
  return Effect.gen(function*() {
    for (let count = 0; count < 100; count++) yield* Effect.forkChild(Pace.run(() => millis++))
    yield* settle
    assert.strictEqual(millis, Limits.sliceMillis)
  }).pipe(clockWith(() => ({ monotonicTimeNanosUnsafe: () => BigInt(millis * 1e6) })))
})

it.effect("a revocation counts, and writes go on, before its long review has ended", () => {
  let millis = 0
  return Effect.gen(function*() {
    const { calls, put, read, replica } = yield* node()
    const given = grant(root, alice, "/*")
    for (let at = 0; at < 300; at++) yield* put(signed(alice, `/${at}`, "v", [given]))
    yield* calls.putRevocation(revocation(root, given))
    assert.deepStrictEqual([yield* read("/299"), yield* put(signed(root, "/own", "v"))], [undefined, "ok"])
    assert.isTrue(replica.content.needsReview)
    while (replica.content.needsReview) yield* settle
    assert.deepStrictEqual([...replica.content.values.entries.keys()], ["/own"])
  }).pipe(clockWith((clock) => ({
    // Each look at the clock takes a millisecond.
    monotonicTimeNanosUnsafe: () => BigInt(millis++ * 1e6),
    sleep: (duration) => Duration.toMillis(duration) === Limits.pauseMillis ? Effect.yieldNow : clock.sleep(duration)
  })))
})
