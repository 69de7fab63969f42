import { assert, it } from "@effect/vitest"
import { Cause, Effect, Exit, type Layer, Schema } from "effect"
import type { Sharding } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Actor, type Actors } from "../src/index.ts"
import * as Runners from "./Runners.ts"
import { inVirtualTime } from "./Virtual.ts"

const Gate = Actor.make("Gate", {
  state: Schema.Int,
  initial: 0,
  calls: [Rpc.make("Pass", { payload: { people: Schema.Int } }), Rpc.make("Unwritten")]
})

// The type checks that a handler which only throws needs no services.
const gates: Layer.Layer<never, never, Actors.Actors | Sharding.Sharding> = Gate.toLayer((self) => ({
  Pass: ({ people }) => self.set(self.state + people),
  Unwritten: () => {
    throw new Error("not written yet")
  }
}))

it.effect("a wrong payload, key or delay is a defect with a clear message, and a negative delay is due at once", () =>
  inVirtualTime(Effect.gen(function*() {
    const { run } = yield* (yield* Runners.make).process(gates)
    const [call, send, one] = [Gate.call("north"), Gate.send("north"), { people: 1 }]
    const mistakes = [
      [call.Pass({ people: 1.5 }), /payload of Pass does not fit its schema: Expected an integer\s+at \["people"\]/],
      [send.Pass(one, { idempotencyKey: "" }), /idempotencyKey is empty/],
      [send.Pass(one, { delay: NaN }), /delay "NaN" is no time/],
      [send.Pass(one, { delay: new Date(1e13) as never }), /is no time/],
      [send.Pass(one, { delay: Infinity }), /delay is Infinity ms, and the limit/],
      [call.Unwritten(), /not written yet/]
    ] as const
    for (const [effect, expected] of mistakes) {
      const exit = yield* run(Effect.exit(effect))
      assert(Exit.isFailure(exit) && Cause.hasDies(exit.cause), String(expected))
      assert.match(String(Cause.squash(exit.cause)), expected)
    }
    yield* run(send.Pass({ people: 10 }, { delay: -5 }))
    yield* run(call.Pass(one))
    assert.strictEqual(yield* run(Gate.state("north")), 11)
  })))
